package link

// DRBD is the desired DRBD configuration of a replica.
type DRBD struct {
	// Secret authenticates the nodes of this resource to each other.
	Secret string `json:"secret"`
	// Nodes lists all nodes of the DRBD resource, including the local node. Replicas that are inactive or
	// being deleted are omitted.
	Nodes []DRBDNode `json:"nodes"`
	// Handlers, Options, Net and Disk are the resource-level sections of the DRBD configuration.
	Handlers    []DRBDOption     `json:"handlers,omitempty"`
	Options     []DRBDOption     `json:"options,omitempty"`
	Net         []DRBDOption     `json:"net,omitempty"`
	Disk        []DRBDOption     `json:"disk,omitempty"`
	Connections []DRBDConnection `json:"connections,omitempty"`
	Proxy       *DRBDProxy       `json:"proxy,omitempty"`
	Volumes     []DRBDVolume     `json:"volumes,omitempty"`
	// MaxConnectionPingTimeoutTenths is the highest ping-timeout that is set for a single connection of a disk, also
	// one between two other nodes, or 0. A diskless Primary must wait longer than that before it gives up a peer.
	MaxConnectionPingTimeoutTenths int `json:"max_connection_ping_timeout_tenths,omitempty"`
	// Forget maps the node IDs of permanently removed peers to a request number. The node runs DRBD's
	// forget-peer once per request number, and again whenever it finds the peer.
	Forget map[int]int64 `json:"forget,omitempty"`
	// SkipDisk tells the satellite not to touch the backing devices after they have failed.
	SkipDisk bool `json:"skip_disk,omitempty"`
	// AwaitPeers lists the node IDs of the diskful peers if quorum is off. After a restart, the node cannot be promoted
	// until one of them has connected, unless it knows that they are all behind.
	AwaitPeers []int `json:"await_peers,omitempty"`
	// IsBehind is set if one of AwaitPeers has run alone. The metadata cannot prove otherwise: its slot for a peer
	// that it has never seen also has a bitmap UUID.
	IsBehind bool `json:"is_behind,omitempty"`
	// Reconnect lists the node IDs of the peers whose StandAlone connection should be reestablished. Discard
	// lists the peers to which this node reconnects with discard-my-data after a split brain, so that their
	// data replaces its own.
	Reconnect []int `json:"reconnect,omitempty"`
	Discard   []int `json:"discard,omitempty"`
	// CancelDiscard lists the node IDs of the peers for which an earlier Discard is canceled. If the
	// connection to such a peer is not established yet, it is removed from the kernel together with its
	// discard-my-data flag, and created again once the instruction no longer lists the peer.
	CancelDiscard []int `json:"retract,omitempty"`
	// SwitchTLS is set while a connection of this node has to stay closed.
	SwitchTLS *TLSSwitch `json:"switch_tls,omitempty"`
	// Isolate lists the node IDs of the DRBDReport.StaleClients and DRBDReport.CutOffDisks of all nodes. This node adds
	// them to its own, unless it is connected to them and has quorum.
	Isolate []int `json:"isolate,omitempty"`
	// Readmit lists the node IDs of the DRBDReport.StaleClients and DRBDReport.CutOffDisks that may connect again.
	Readmit []int `json:"readmit,omitempty"`
	// IsOvertaken tells a diskless Primary that a peer lists it in DRBDReport.StaleClients, and may not readmit it.
	IsOvertaken bool `json:"is_overtaken,omitempty"`
	// Arbitration answers DRBDReport.Separation. It has no effect unless I/O is still suspended.
	Arbitration Arbitration `json:"arbitration,omitempty"`
	// Restart asks a diskless node to take the resource down, if it is not in use, and to bring it up again.
	// DRBD then forgets which data generation the node has exposed to applications. Each new value triggers
	// one restart; 0 requests none.
	Restart int64 `json:"restart,omitempty"`
	// MarkUpToDate asks the node to mark its disks UpToDate, provided that all diskful nodes are connected,
	// all their disks are Outdated, and the resource is not in use.
	MarkUpToDate bool `json:"trust,omitempty"`
	// UnreliablePeers lists the node IDs of the peers that cannot take the place of the local disk although DRBD may
	// show them as UpToDate. It is set only while that disk is being removed.
	UnreliablePeers []int `json:"unreliable_peers,omitempty"`
	// MayKeepDisk is set if the local node is configured as diskless but may still have its disk attached. It
	// must not detach that disk before a peer has the data. The disk and peer settings in this instruction
	// are sufficient to keep using the disk until then.
	MayKeepDisk bool `json:"may_keep,omitempty"`
	// RemainingPeers is set if the replica is to be deleted. It maps each volume number to the node IDs of
	// the diskful replicas that remain. Data that none of these replicas has must not be deleted before they
	// have received it.
	RemainingPeers map[int][]int `json:"staying,omitempty"`
	// MarksDiffer says that a scrub has found differences, so that out-of-sync marks must not be considered stale.
	MarksDiffer bool `json:"marks_differ,omitempty"`
	// Scrub is set during a scrub.
	Scrub *ScrubTask `json:"scrub,omitempty"`
}

// Arbitration is the controller's decision for one of two Primaries that have lost each other.
type Arbitration string

// The decisions about a Separation.
const (
	// ArbitrationContinue resumes I/O without the other node.
	ArbitrationContinue Arbitration = "continue"
	// ArbitrationYield fails the node's I/O until the device is closed, and outdates its disks.
	ArbitrationYield Arbitration = "yield"
)

// Separation describes a node that has suspended I/O because it lost a peer while both were Primary.
type Separation struct {
	// IsFirst reports that the node is known to have been Primary before the peer, and still is.
	IsFirst bool `json:"is_first,omitempty"`
	// CanContinue reports that the node has quorum and UpToDate data without the peer.
	CanContinue bool `json:"can_continue,omitempty"`
	// IsRecent reports that the suspension is too short for the peer to have continued without the controller.
	IsRecent bool `json:"is_recent,omitempty"`
	// OutlastingIDs lists the node IDs of the lost Primaries that have stayed connected to other nodes for long enough
	// to continue without the controller. It is empty if the kernel log does not tell.
	OutlastingIDs []int `json:"outlasting,omitempty"`
}

// DRBDNode is one member of a DRBD resource.
type DRBDNode struct {
	Name string `json:"name"`
	// Uname is the host name that the node's kernel reports.
	Uname    string `json:"uname"`
	NodeID   int    `json:"node_id"`
	Diskless bool   `json:"diskless,omitempty"`
	// Client marks a diskless node that has no quorum vote.
	Client  bool   `json:"client,omitempty"`
	Address string `json:"address"`
	Port    int    `json:"port"`
	// OutsideAddress is the address at which peers reach Address, for example through NAT. It is empty if it
	// equals Address.
	OutsideAddress string `json:"outside,omitempty"`
	// VolumeOptions holds this node's disk options by volume number.
	VolumeOptions map[int][]DRBDOption `json:"volume_options,omitempty"`
}

// DRBDOption is a DRBD option with its effective value.
type DRBDOption struct {
	Name  string `json:"name"`
	Value string `json:"value"`
	// Overrides lists the values from lower-priority objects that Value overrides.
	Overrides []DRBDOverride `json:"overrides,omitempty"`
}

// DRBDOverride is an overridden value and the object on which it is set, such as "RD (web)".
type DRBDOverride struct {
	Value string `json:"value"`
	From  string `json:"from"`
}

// DRBDConnection holds the non-default settings of the connection between two nodes.
type DRBDConnection struct {
	A          string       `json:"a"`
	B          string       `json:"b"`
	Net        []DRBDOption `json:"net,omitempty"`
	PeerDevice []DRBDOption `json:"peer_device,omitempty"`
	// Volumes holds the peer-device options of individual volumes by volume number.
	Volumes map[int][]DRBDOption `json:"volumes,omitempty"`
	Paths   []DRBDPath           `json:"paths,omitempty"`
	// Proxy sends the traffic through DRBD Proxy on both hosts.
	Proxy bool `json:"proxy,omitempty"`
}

// DRBDPath is a network path between the nodes A and B of a connection.
type DRBDPath struct {
	Name     string `json:"name"`
	AddressA string `json:"address_a"`
	PortA    int    `json:"port_a"`
	OutsideA string `json:"outside_a,omitempty"`
	AddressB string `json:"address_b"`
	PortB    int    `json:"port_b"`
	OutsideB string `json:"outside_b,omitempty"`
}

// DRBDProxy holds the settings of DRBD Proxy.
type DRBDProxy struct {
	Options            []DRBDOption `json:"options,omitempty"`
	Compression        string       `json:"compression,omitempty"`
	CompressionOptions []DRBDOption `json:"compression_options,omitempty"`
}

// DRBDVolume is one volume of a DRBD resource.
type DRBDVolume struct {
	Number int `json:"number"`
	Minor  int `json:"minor"`
	// ExternalMeta places the metadata on the volume's part with the suffix ".meta".
	ExternalMeta bool `json:"external_meta,omitempty"`
	// ExactKiB sets the exact size of the DRBD device. 0 uses the entire backing device.
	ExactKiB int64 `json:"exact_kib,omitempty"`
	// PeerSlots, ALStripes, ALStripeKiB and BitmapBlockKiB determine the metadata layout. 0 selects the layer's
	// default.
	PeerSlots      int `json:"peers,omitempty"`
	ALStripes      int `json:"al_stripes,omitempty"`
	ALStripeKiB    int `json:"al_stripe_kib,omitempty"`
	BitmapBlockKiB int `json:"bitmap_block_kib,omitempty"`
	// Start selects how new metadata is initialized: "winner" for the replica that provides the initial data,
	// "skip" for a replica that skips the initial sync, or "full" for a replica that receives a full sync. It
	// applies only together with the grant to create the volume.
	Start string `json:"start,omitempty"`
	// Reinitialize allows Start to be applied also to the existing metadata of a disk that was about to be
	// removed.
	Reinitialize bool `json:"anew,omitempty"`
	// Day0 and Random are the initial generation identifiers (UUIDs), in hexadecimal. Day0 is shared by the
	// replicas that skip the initial sync. Random is the current UUID of the winner.
	Day0   string `json:"day0,omitempty"`
	Random string `json:"random,omitempty"`
	// Day0Bitmap has the new metadata track all blocks that may differ from zero, for the sync of later disks. With the
	// Start "full", the disk is empty and all its sources have such a bitmap, so it receives only those blocks.
	Day0Bitmap bool `json:"day0_bitmap,omitempty"`
	// KeepsData reports that the new device already contains data that must be preserved.
	KeepsData bool `json:"keeps_data,omitempty"`
	// OldMetadata is the range of such a device that held DRBD's metadata when the volume was smaller. It is zeroed
	// before the new metadata is created, as far as it is now part of the volume.
	OldMetadata Range `json:"old_metadata,omitzero"`
	// Adding is set while the volume is being added to a running resource. It allows the node to withdraw the volume
	// from DRBD as long as it has no data; see DRBDReport.Withdrawn.
	Adding bool `json:"adding,omitempty"`
	// Initialize is the grant to declare a volume UpToDate that is Inconsistent on all nodes, because it was added to a
	// running resource: "skip" if all disks read as zeros, or "full" to resync the others from this node.
	Initialize string `json:"initialize,omitempty"`
	// ReportNeverSynced requests DRBDVolumeReport.NeverSynced.
	ReportNeverSynced bool `json:"report_never_synced,omitempty"`
	// Grow is this node's task in growing the volume, after the backing devices have grown on all nodes. It
	// is nil if there is no such task.
	Grow *DRBDGrow `json:"grow,omitempty"`
}

// GrowStep is a step of the procedure in which the diskful nodes grow a volume in lockstep.
type GrowStep string

// The steps of growing a volume. The area that held the internal metadata differs from node to node, so it is
// zeroed before it becomes part of the volume. New storage with undefined content is zeroed for the same
// reason.
const (
	// GrowStorage is the step in which the backing devices grow. DRBD is not involved.
	GrowStorage GrowStep = ""
	// GrowMetadata is the step in which one node makes DRBD move the metadata of all nodes to the new ends of
	// their devices. The volume keeps its size.
	GrowMetadata GrowStep = "metadata"
	// GrowZeroing is the step in which each node zeroes the new area of its own device.
	GrowZeroing GrowStep = "zeroing"
	// GrowZeroed withdraws the zeroing request from all nodes, so that no node is still writing to the new
	// area when the next step starts.
	GrowZeroed GrowStep = "zeroed"
	// GrowUse is the step in which one node resizes the DRBD device.
	GrowUse GrowStep = "use"
)

// DRBDGrow is a node's task in growing a volume.
type DRBDGrow struct {
	Step GrowStep `json:"step"`
	// FromKiB is the size of the DRBD device on all nodes until the last step. ToKiB is the minimum size
	// after that step.
	FromKiB int64 `json:"from_kib"`
	ToKiB   int64 `json:"to_kib"`
	// ZeroToKiB is the offset on this node's backing device beyond which all blocks already read as zeroes.
	// It is 0 if the entire new area may contain data.
	ZeroToKiB int64 `json:"zero_to_kib,omitempty"`
	// IsLeader is set on the node that performs GrowMetadata and GrowUse on behalf of all nodes.
	IsLeader bool `json:"leads,omitempty"`
}

// DRBDReport is the observed state of a replica's DRBD resource.
type DRBDReport struct {
	// Role is Primary or Secondary.
	Role string `json:"role"`
	// Suspended lists the reasons why I/O is suspended: "user", "no-data", "fencing" or "quorum". It is empty
	// if I/O is not suspended.
	Suspended      []string   `json:"suspended,omitempty"`
	MayPromote     *bool      `json:"may_promote,omitempty"`
	PromotionScore int        `json:"promotion_score"`
	Links          []DRBDLink `json:"links,omitempty"`
	// Warnings lists problems that the user should know about and that no step is allowed to fix.
	Warnings []string `json:"warnings,omitempty"`
	// Unapplied has a sentence for each setting of a user that is not in effect on the node.
	Unapplied []string `json:"unapplied,omitempty"`
	// ClearText lists the peers whose connection should use TLS but does not.
	ClearText []string `json:"clear_text,omitempty"`
	// StillEncrypted lists the peers whose connection uses TLS but should not.
	StillEncrypted []string `json:"still_encrypted,omitempty"`
	// FailedHandshakes lists the peers whose connection DRBD has given up after a failed TLS handshake.
	FailedHandshakes []string `json:"failed_handshakes,omitempty"`
	// TLSBlocker says why the node cannot use TLS, if it refuses to connect to a peer for that reason.
	TLSBlocker string `json:"tls_blocker,omitempty"`
	// DiskKept reports that the only remaining task is to detach a disk, which has to wait until peers have
	// its data.
	DiskKept bool `json:"kept,omitempty"`
	// ConfigApplied reports that DRBD has the peers and options of the instruction, even if other work is
	// pending. False is inconclusive, because older satellites do not set the field.
	ConfigApplied bool `json:"follows,omitempty"`
	// Adjusting reports that the configuration is still being applied, which connects all peers. A StandAlone
	// connection during that time does not indicate a split brain.
	Adjusting bool `json:"adjusting,omitempty"`
	// SuspendedForSnapshot is set if the reason "user" may stem from a snapshot that is within its time limit.
	SuspendedForSnapshot bool `json:"suspended_for_snapshot,omitempty"`
	// Separation is set once the node has waited long enough to know which connections it has left.
	Separation *Separation `json:"separation,omitempty"`
	// StaleClients lists the diskless peers that the node isolates, because they were Primary when they were lost, and
	// another node has been Primary since.
	StaleClients []string `json:"stale_clients,omitempty"`
	// CutOffDisks lists the diskful peers that the node isolates, because they have missed such a takeover and may
	// still be connected to the former Primary.
	CutOffDisks []string `json:"cut_off_disks,omitempty"`
	// AwaitsPeer reports that the node cannot be promoted until one of DRBD.AwaitPeers has connected.
	AwaitsPeer bool `json:"awaits_peer,omitempty"`
	// Stalled reports that a handshake or resync makes no progress.
	Stalled bool `json:"stalled,omitempty"`
	// Withdrawn lists the numbers of the blank volumes that the node has removed from DRBD, because they blocked the
	// promotion of the others. The node adds one again only after it has applied an instruction without it.
	Withdrawn []int `json:"withdrawn,omitempty"`
	// Forgotten lists the requests from DRBD.Forget that have been completed.
	Forgotten map[int]int64 `json:"forgotten,omitempty"`
	// Scrub is set if DRBD.Scrub is, unless the satellite is too old to support it.
	Scrub *ScrubReport `json:"scrub,omitempty"`
	// LostMarks is repeated in every report, because the controller may have been unreachable.
	LostMarks *LostMarks `json:"lost_marks,omitempty"`
}

// DRBDLink is the connection to one peer.
type DRBDLink struct {
	// Peer is the peer's node name in the cluster.
	Peer   string `json:"peer"`
	NodeID int    `json:"node_id"`
	// State is DRBD's connection state, such as Connected or StandAlone.
	State   string           `json:"state"`
	Role    string           `json:"role,omitempty"`
	Volumes []DRBDPeerVolume `json:"volumes,omitempty"`
	// TLS reports that the kernel encrypts the connection whenever it is established.
	TLS bool `json:"tls,omitempty"`
}

// DRBDPeerVolume is the state of a volume on a peer.
type DRBDPeerVolume struct {
	Number      int    `json:"number"`
	Replication string `json:"replication"`
	Disk        string `json:"disk"`
	// DonePercent is the progress of a resync or an online verification. It is -1 if neither is running.
	DonePercent  float64 `json:"done_percent"`
	OutOfSyncKiB int64   `json:"out_of_sync_kib"`
	// MarkState is set if blocks are marked out of sync although both replicas are connected and UpToDate.
	MarkState MarkState `json:"marks,omitempty"`
}

// MarkState classifies the out-of-sync marks between two connected, UpToDate replicas.
type MarkState string

// The classes of out-of-sync marks.
const (
	// MarksVerifying means that the marks may be stale. The replicas are being compared, and the marks are
	// cleared if the data is equal.
	MarksVerifying MarkState = "verifying"
	// MarksUnresolved means that the replicas have not been compared yet.
	MarksUnresolved MarkState = "unresolved"
	// MarksDiffer means that the marks are real: an online verification found different data.
	MarksDiffer MarkState = "differ"
)

// DRBDVolumeReport is the observed state of a volume at the DRBD layer.
type DRBDVolumeReport struct {
	Minor int `json:"minor"`
	// Quorum and Open are nil if DRBD does not report them.
	Quorum *bool `json:"quorum,omitempty"`
	Open   *bool `json:"open,omitempty"`
	// MetaReady reports that the metadata is in use or complete, and does not have to be created.
	MetaReady bool `json:"meta_ready,omitempty"`
	// CurrentUUID is the current generation identifier, if it was read.
	CurrentUUID string `json:"current,omitempty"`
	// NeverSynced reports that the metadata was read, and proves that the disk has never received any data.
	NeverSynced bool `json:"never_synced,omitempty"`
	// Day0BitmapLost reports that the disk no longer has the bitmap of DRBDVolume.Day0Bitmap.
	Day0BitmapLost bool `json:"day0_bitmap_lost,omitempty"`
	// Grown is the requested grow step, once this node has completed its part of that step.
	Grown GrowStep `json:"grown,omitempty"`
}

// Range is a part of a device. ToKiB is exclusive.
type Range struct {
	FromKiB int64 `json:"from_kib"`
	ToKiB   int64 `json:"to_kib"`
}
