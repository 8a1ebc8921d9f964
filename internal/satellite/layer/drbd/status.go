package drbd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// statusResource is one resource in the output of drbdsetup status --json. It declares only the fields that
// are used.
type statusResource struct {
	Name             string         `json:"name"`
	NodeID           *int           `json:"node-id"`
	Role             string         `json:"role"`
	SuspendedUser    bool           `json:"suspended-user"`
	SuspendedNoData  bool           `json:"suspended-no-data"`
	SuspendedFencing bool           `json:"suspended-fencing"`
	SuspendedQuorum  bool           `json:"suspended-quorum"`
	ForceIOFailures  bool           `json:"force-io-failures"`
	WriteOrdering    string         `json:"write-ordering"`
	Devices          []statusDevice `json:"devices"`
	Connections      []statusLink   `json:"connections"`
}

type statusDevice struct {
	Volume       int       `json:"volume"`
	Minor        int       `json:"minor"`
	Disk         string    `json:"disk-state"`
	Client       *bool     `json:"client"`
	Open         *bool     `json:"open"`
	Quorum       *bool     `json:"quorum"`
	Size         int64     `json:"size"`
	Read         statistic `json:"read"`
	Written      statistic `json:"written"`
	ALWrites     statistic `json:"al-writes"`
	BMWrites     statistic `json:"bm-writes"`
	UpperPending statistic `json:"upper-pending"`
	LowerPending statistic `json:"lower-pending"`
}

type statusLink struct {
	PeerID     int                `json:"peer-node-id"`
	Name       string             `json:"name"`
	Connection string             `json:"connection-state"`
	Congested  *bool              `json:"congested"`
	PeerRole   string             `json:"peer-role"`
	APInFlight statistic          `json:"ap-in-flight"`
	RSInFlight statistic          `json:"rs-in-flight"`
	Devices    []statusPeerDevice `json:"peer_devices"`
	Paths      []statusPath       `json:"paths"`
}

type statusPath struct {
	This        statusHost `json:"this_host"`
	Remote      statusHost `json:"remote_host"`
	Established bool       `json:"established"`
}

type statusHost struct {
	Address string `json:"address"`
	Port    int    `json:"port"`
	Family  string `json:"family"`
}

type statusPeerDevice struct {
	Volume          int       `json:"volume"`
	Replication     string    `json:"replication-state"`
	Disk            string    `json:"peer-disk-state"`
	Client          *bool     `json:"peer-client"`
	ResyncSuspended string    `json:"resync-suspended"`
	Received        statistic `json:"received"`
	Sent            statistic `json:"sent"`
	OutOfSync       statistic `json:"out-of-sync"`
	Pending         statistic `json:"pending"`
	Unacked         statistic `json:"unacked"`
	ResyncDone      statistic `json:"percent-resync-done"`
}

// statistic is the raw text of a counter, which may be invalid; see fields.readStatistic.
type statistic string

// UnmarshalJSON accepts any value.
func (s *statistic) UnmarshalJSON(data []byte) error {
	*s = statistic(data)
	return nil
}

func (s statistic) value() int64 {
	if n, ok := parseCounter(string(s)); ok {
		return n
	}
	return 0
}

// notFinite matches the value that drbdsetup prints for a rate after a division by zero, which is not valid
// JSON.
var notFinite = regexp.MustCompile(`": *-?(nan|inf)\b`)

// ParseStatus parses the output of drbdsetup status --json --verbose --statistics. Unknown keys are ignored.
// A resource without a name is an error.
func ParseStatus(data []byte) (map[string]State, error) {
	var in []statusResource
	if err := json.Unmarshal(notFinite.ReplaceAll(data, []byte(`": null`)), &in); err != nil {
		return nil, fmt.Errorf("drbdsetup status: %w", err)
	}
	out := map[string]State{}
	for i := range in {
		if in[i].Name == "" {
			return nil, fmt.Errorf("drbdsetup status: resource %d has no name", i)
		}
		out[in[i].Name] = in[i].state()
	}
	return out, nil
}

func (in *statusResource) state() State {
	s := newState(in.Name)
	if in.NodeID != nil {
		s.NodeID = *in.NodeID
	}
	s.Role, s.WriteOrdering, s.ForceIOFailure = in.Role, in.WriteOrdering, in.ForceIOFailures
	s.Suspended = SuspendReasons{
		User:    in.SuspendedUser,
		NoData:  in.SuspendedNoData,
		Fencing: in.SuspendedFencing,
		Quorum:  in.SuspendedQuorum,
	}
	for _, d := range in.Devices {
		s.Devices[d.Volume] = Device{
			Minor:        d.Minor,
			Disk:         d.Disk,
			Client:       drbd.TristateOf(d.Client),
			Open:         drbd.TristateOf(d.Open),
			Quorum:       drbd.TristateOf(d.Quorum),
			SizeKiB:      d.Size,
			Read:         d.Read.value(),
			Written:      d.Written.value(),
			ALWrites:     d.ALWrites.value(),
			BMWrites:     d.BMWrites.value(),
			UpperPending: d.UpperPending.value(),
			LowerPending: d.LowerPending.value(),
		}
	}
	for i := range in.Connections {
		c := &in.Connections[i]
		l := newLink()
		l.Name, l.Connection, l.PeerRole, l.Congested = c.Name, c.Connection, c.PeerRole, drbd.TristateOf(c.Congested)
		l.APInFlight, l.RSInFlight = c.APInFlight.value(), c.RSInFlight.value()
		for j := range c.Devices {
			l.Volumes[c.Devices[j].Volume] = c.Devices[j].peerDevice()
		}
		for _, p := range c.Paths {
			l.Paths[PathKey{p.This.key(), p.Remote.key()}] = p.Established
		}
		s.Connections[c.PeerID] = l
	}
	return s
}

func (in *statusPeerDevice) peerDevice() PeerDevice {
	d := PeerDevice{
		Replication:     in.Replication,
		Disk:            in.Disk,
		Client:          drbd.TristateOf(in.Client),
		ResyncSuspended: in.ResyncSuspended,
		DonePercent:     -1,
		ReceivedKiB:     in.Received.value(),
		SentKiB:         in.Sent.value(),
		OutOfSyncKiB:    parseOutOfSync(cmp.Or(string(in.OutOfSync), "0")),
		Pending:         in.Pending.value(),
		Unacked:         in.Unacked.value(),
	}
	if drbd.HasProgress(in.Replication) {
		d.DonePercent = parsePercent(string(in.ResyncDone), -1)
	}
	return d
}

// key formats the address as the event stream does.
func (h statusHost) key() string {
	if h.Family == "ipv6" {
		return fmt.Sprintf("%s:[%s]:%d", h.Family, h.Address, h.Port)
	}
	return fmt.Sprintf("%s:%s:%d", h.Family, h.Address, h.Port)
}
