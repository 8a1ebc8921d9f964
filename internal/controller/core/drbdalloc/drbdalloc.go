// Package drbdalloc allocates what DRBD needs for replicas and volumes: node IDs, TCP ports, minor numbers
// and the shared secret. It also decides how new metadata is initialized. Manual creation, autoplacement and
// make-available all use it.
//
// Invariant: a number becomes free only when the replica or volume that had it has been removed from the
// cluster, not when its deletion is requested. A node ID also remains in use while any peer keeps metadata
// for it.
package drbdalloc

import (
	"cmp"
	"maps"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// Property keys that allocation reads and writes.
const (
	keyPortRange                 = "TcpPortAutoRange"
	keyBlockedPorts              = "TcpPortsBlocked"
	keyMinorRange                = "MinorNrAutoRange"
	keyPeerSlots                 = "PeerSlotsNewResource"
	keyReplicaPeerSlots          = "PeerSlots"
	keyForceInitialSync          = "DrbdOptions/ForceInitialSync"
	keyForceInitialSyncPermanent = "DrbdOptions/ForceInitialSyncPermanent"
	keyMetaPool                  = "StorPoolNameDrbdMeta"
	metaIsInternal               = ".internal"

	// KeyWinner names the node of the winner: the replica whose initial content is declared UpToDate.
	KeyWinner = "Linstor/Drbd/InitialUptoDateOn"
)

// Request holds the requested settings for a new replica. Zero values are chosen automatically.
type Request struct {
	NodeID *int
	// Ports lists the TCP ports to use on the node. Alternatively, PortCount requests that many free ports.
	Ports     []int
	PortCount int
	// Client replicas are diskless and have no vote.
	Client bool
	// PeerSlots is the number of peer slots in the metadata of the replica that the data came from, or 0 for
	// the default. A different number would change where the data ends.
	PeerSlots int
	// AddedNodes lists the nodes that get a replica in the same transaction, so that all of them get the same
	// port if possible.
	AddedNodes []string
}

// PrepareReplica assigns a node ID and ports to a DRBD replica that is about to be stored, and completes the
// definition's DRBD settings. It returns the updated definition.
func PrepareReplica(tx *model.Tx, d *model.Definition, r *model.Resource, in Request) (*model.Definition, error) {
	if !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		return d, nil
	}
	d, err := prepareDefinition(tx, d)
	if err != nil {
		return nil, err
	}
	settings := &model.ReplicaDRBD{
		PeerSlots: cmp.Or(in.PeerSlots, PeerSlots(tx.World, d, r.Props)),
		Client:    in.Client && r.Diskless != model.Diskful,
	}
	if settings.NodeID, err = chooseNodeID(tx, d, in.NodeID); err != nil {
		return nil, err
	}
	if settings.Ports, err = choosePorts(tx.World, d, r.Node, in); err != nil {
		return nil, err
	}
	r.DRBD = settings
	if r.Diskless != model.Diskful {
		return d, nil
	}
	return d, checkPeerSlots(tx.World, d, r)
}

// prepareDefinition assigns the shared secret and the minor numbers of a definition if they are missing.
func prepareDefinition(tx *model.Tx, d *model.Definition) (*model.Definition, error) {
	next := *d
	changed := false
	if next.DRBD.Secret == "" && tx.NewSecret != nil {
		next.DRBD.Secret, changed = tx.NewSecret(), true
	}
	if isInitialSyncForced(tx.World, d) && d.Props[keyForceInitialSyncPermanent] == "" {
		next.Props, changed = withProp(d.Props, keyForceInitialSyncPermanent, "true"), true
	}
	for i := range d.Volumes {
		if d.Volumes[i].Minor >= 0 || d.Volumes[i].Deleting != nil {
			continue
		}
		minor, err := freeMinor(tx.World)
		if err != nil {
			return nil, err
		}
		// Store each number so that it counts as taken before the next one is allocated.
		next.Volumes = append([]model.VolumeDefinition(nil), next.Volumes...)
		next.Volumes[i].Minor = minor
		stored := next
		tx.PutDefinition(&stored)
		changed = true
	}
	if !changed {
		return d, nil
	}
	tx.PutDefinition(&next)
	return &next, nil
}

// ChooseMinor returns the minor number for a new volume: the requested number, a free number if the
// definition's stack is known to have DRBD, or else -1.
func ChooseMinor(w *model.World, d *model.Definition, requested *int) (int, error) {
	switch {
	case requested != nil:
		if f := name.CheckMinor(*requested); f != nil {
			return 0, f
		}
		if w.MinorUsed(*requested) {
			return 0, apierror.New(v1.FailInvalidMinorNumber, "DRBD minor number %d is in use.", *requested).
				Because("field 'drbd_minor_number': another volume in the cluster uses it").
				Fix("Omit the field to get a free number, or choose another number; %d is free.",
					w.FreeMinor(*requested))
		}
		return *requested, nil
	case model.HasLayer(d.Stack, v1.LayerTypeDrbd):
		return freeMinor(w)
	}
	return -1, nil
}

func freeMinor(w *model.World) (int, error) {
	rs := rangesOf(w.Props()[keyMinorRange], name.DefaultMinors(), 0, name.MaxMinor)
	n, ok := lowestFree(rs, leftoverMinors(w), w.FreeMinor)
	if !ok {
		n, ok = lowestFree(rs, nil, w.FreeMinor)
	}
	if !ok {
		return 0, apierror.New(v1.FailPoolExhaustedMinorNumber, "There is no free DRBD minor number.").
			Because("all numbers in the range %s are in use by volumes", rs).
			Fix("Extend the range in controller property '%s', or delete volumes.", keyMinorRange)
	}
	return n, nil
}

// rangesOf parses a range property. An invalid stored value counts as absent.
func rangesOf(text string, fallback name.Ranges, low, high int) name.Ranges {
	if text == "" {
		return fallback
	}
	rs, err := name.ParseRanges(text, low, high)
	if err != nil {
		return fallback
	}
	return rs
}

// lowestFree returns the lowest number in rs that is free and not blocked. nextFree returns the first free
// number that is not less than its argument.
func lowestFree(rs, blocked name.Ranges, nextFree func(int) int) (int, bool) {
	for _, r := range rs {
		n := r.Min
		for n <= r.Max {
			next := nextFree(n)
			for _, b := range blocked {
				if next >= b.Min && next <= b.Max {
					next = b.Max + 1
				}
			}
			if next == n {
				return n, true
			}
			n = next
		}
	}
	return 0, false
}

// PeerSlots returns the number of peer slots for the metadata of a new replica. props are the replica's own
// properties.
func PeerSlots(w *model.World, d *model.Definition, props map[string]string) int {
	if n := cmp.Or(parsePeerSlots(props[keyReplicaPeerSlots]), max(d.DRBD.PeerSlots, 0)); n > 0 {
		return n
	}
	if g, ok := w.Groups.Get(d.Group); ok && g.PeerSlots > 0 {
		return g.PeerSlots
	}
	for _, l := range w.Scope(d).DefinitionOptions() {
		if n := parsePeerSlots(l.Props[keyPeerSlots]); n > 0 {
			return n
		}
	}
	return drbd.DefaultPeers
}

// parsePeerSlots parses a peer-slot property. It returns 0 if the value is missing or invalid.
func parsePeerSlots(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > name.MaxPeerSlots {
		return 0
	}
	return n
}

// checkPeerSlots checks that the metadata of every disk has a slot for each of the other disks.
func checkPeerSlots(w *model.World, d *model.Definition, r *model.Resource) error {
	disks := []*model.Resource{r}
	for o := range w.Resources.Under(d.Name) {
		diskful := o.Diskless == model.Diskful || o.Toggle != model.ToggleNone
		needsSlot := o.DRBD != nil && o.Deleting == nil && diskful
		if needsSlot && model.Key(o.Node) != model.Key(r.Node) {
			disks = append(disks, o)
		}
	}
	for _, o := range disks {
		if o.DRBD.PeerSlots >= len(disks)-1 {
			continue
		}
		return apierror.New(v1.FailInsufficientPeerSlots,
			"Cannot add another diskful replica of resource '%s' on node '%s'.", d.Name, r.Node).
			Because("the replica on node '%s' has metadata for %d peers, but would have %d diskful peers",
				o.Node, o.DRBD.PeerSlots, len(disks)-1).
			Fix("Create a diskless replica, or increase 'drbd_peer_slots' (--peer-slots) and recreate the replicas "+
				"that have too few slots.").
			Ref("RscDfn", d.Name).Ref("Node", o.Node)
	}
	return nil
}

func chooseNodeID(tx *model.Tx, d *model.Definition, requested *int) (int, error) {
	takenBecause := map[int]string{}
	// The ID of a replica that is removed in this same transaction is not free either, because the peers are
	// told to forget it only at the end of the transaction.
	for r := range tx.Base().Resources.Under(d.Name) {
		if r.DRBD != nil {
			takenBecause[r.DRBD.NodeID] = "the replica on node '" + r.Node + "' was only just removed"
		}
	}
	for r := range tx.Resources.Under(d.Name) {
		if r.DRBD == nil {
			continue
		}
		takenBecause[r.DRBD.NodeID] = "the replica on node '" + r.Node + "' has it"
	}
	if hasDay0Bitmaps(tx.Base(), d.Name) {
		takenBecause[drbd.Day0NodeID] = "the disks use it to track the blocks that a new replica needs"
	}
	former := map[int]bool{}
	if current, ok := tx.Definitions.Get(d.Name); ok {
		for _, f := range current.DRBD.FormerPeers {
			former[f.NodeID] = true
			if f.HadDisk {
				takenBecause[f.NodeID] = cmp.Or(takenBecause[f.NodeID],
					"a deleted replica had that ID, and some diskful nodes have yet to forget it "+
						"(drbdsetup forget-peer)")
			}
		}
	}
	if requested != nil {
		if f := name.CheckNodeID(*requested); f != nil {
			return 0, f
		}
		if reason := takenBecause[*requested]; reason != "" {
			return 0, apierror.New(v1.FailInvalidNodeID, "DRBD node ID %d of resource '%s' is in use.",
				*requested, d.Name).
				Because("field 'drbd_node_id': %s", reason).
				Fix("Omit the field to get a free ID.").Ref("RscDfn", d.Name)
		}
		return *requested, nil
	}
	// An offline node cannot run forget-peer, so former peers can accumulate. The IDs of former replicas that
	// never had a disk are safe to reuse, and are reused once no other ID is left.
	for _, reuse := range []bool{false, true} {
		for id := drbd.Day0NodeID + 1; id <= name.MaxNodeID; id++ {
			if takenBecause[id] == "" && former[id] == reuse {
				return id, nil
			}
		}
	}
	if takenBecause[drbd.Day0NodeID] == "" {
		return drbd.Day0NodeID, nil
	}
	return 0, apierror.New(v1.FailPoolExhaustedNodeID, "Cannot add another replica of resource '%s'.", d.Name).
		Because("all %d DRBD node IDs are in use", name.MaxNodeID+1).
		Fix("Delete a replica first.").Ref("RscDfn", d.Name)
}

func withProp(props map[string]string, key, value string) map[string]string {
	out := maps.Clone(props)
	if out == nil {
		out = map[string]string{}
	}
	out[key] = value
	return out
}
