package drbd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Inspect returns the node's complete DRBD state for a resource, including the generation identifiers. It
// changes nothing. A problem with a single volume is reported in that volume's entry; an error means that the
// entire state is unknown.
func Inspect(ctx context.Context, h hostio.Host, r *link.Resource) (link.InspectResponse, error) {
	var out link.InspectResponse
	if r.DRBD == nil {
		return out, nil
	}
	host, err := h.ReadFile(ctx, hostnamePath)
	if err != nil {
		return out, fmt.Errorf("cannot read the host name: %w", err)
	}
	me, _ := memberOf(r, strings.TrimSpace(string(host)))
	tree, err := readKernelState(ctx, h)
	if err != nil {
		return out, err
	}
	s, running, err := tree.State(r.Name)
	if err != nil {
		return out, err
	}
	if running {
		out = link.InspectResponse{
			Running:   true,
			Role:      s.Role,
			Open:      s.InUse(),
			Suspended: s.Suspended.reasons(),
			Links:     linksOf(r, s),
		}
	}
	file, err := readFile(ctx, h, (&DesiredState{Dir: resourceDir, Resource: Resource{Name: r.Name}}).Path())
	if err != nil {
		return out, err
	}
	for _, v := range remainingVolumes(r) {
		vol := link.InspectVolume{Number: v.Number}
		d, exists := s.Devices[v.Number]
		if exists {
			vol.Disk, vol.Quorum = d.Disk, d.Quorum.Pointer()
		}
		if !me.Diskless {
			reader := giReader{h: h, r: r, me: me, v: v, file: file}
			if err := reader.read(ctx, &vol, exists && d.Disk != drbd.DiskDiskless); err != nil {
				return out, err
			}
		}
		out.Volumes = append(out.Volumes, vol)
	}
	return out, nil
}

// readKernelState returns the state of all DRBD resources in the kernel.
func readKernelState(ctx context.Context, h hostio.Host) (*Tree, error) {
	r, err := h.Run(ctx, hostio.Command("drbdsetup", "events2", "--now", "--statistics"))
	if err != nil {
		return nil, fmt.Errorf("cannot list DRBD resources: %w", err)
	}
	if r.ExitCode != 0 {
		return nil, fmt.Errorf("cannot list DRBD resources: drbdsetup events2: exit code %d: %s",
			r.ExitCode, abbreviate(strings.TrimSpace(string(r.Stderr))))
	}
	tree := ReadEvents(string(r.Stdout))
	if !tree.Complete {
		return nil, fmt.Errorf("cannot list DRBD resources: the output of drbdsetup events2 is incomplete")
	}
	return tree, nil
}

// linksOf returns the connections of a resource, identifying the peers by their cluster node names.
func linksOf(r *link.Resource, s State) []link.DRBDLink {
	var out []link.DRBDLink
	for _, id := range slices.Sorted(maps.Keys(s.Connections)) {
		c := s.Connections[id]
		l := link.DRBDLink{NodeID: id, Peer: c.Name, State: c.Connection, Role: c.PeerRole}
		if i := slices.IndexFunc(r.DRBD.Nodes, func(n link.DRBDNode) bool { return n.NodeID == id }); i >= 0 {
			l.Peer = r.DRBD.Nodes[i].Name
		}
		for _, nr := range slices.Sorted(maps.Keys(c.Volumes)) {
			v := c.Volumes[nr]
			l.Volumes = append(l.Volumes, link.DRBDPeerVolume{Number: nr, Replication: v.Replication, Disk: v.Disk,
				DonePercent: v.DonePercent, OutOfSyncKiB: v.OutOfSyncKiB})
		}
		out = append(out, l)
	}
	return out
}

// giReader reads the generation identifiers of one volume.
type giReader struct {
	h    hostio.Host
	r    *link.Resource
	me   link.DRBDNode
	v    link.DRBDVolume
	file []byte
}

// read reads the generation identifiers from the kernel if the disk is attached, and from the on-disk
// metadata otherwise.
func (a giReader) read(ctx context.Context, out *link.InspectVolume, attached bool) error {
	if attached {
		return a.readFromKernel(ctx, out)
	}
	disk, meta := listedPaths(a.file, a.me.Uname, a.v.Number)
	path, index := disk, "internal"
	if a.v.ExternalMeta {
		path, index = meta, "flex-external"
	}
	if path == "" {
		out.Problem = "the resource file lists no disk"
		return nil
	}
	res, err := runDumpMD(ctx, a.h, "drbdmeta", "--force", strconv.Itoa(a.v.Minor), "v09", path, index, "dump-md")
	if err != nil {
		return fmt.Errorf("cannot read DRBD metadata on %s: %w", path, err)
	}
	md, err := ParseDumpMD(string(res.Stdout), string(res.Stderr), res.ExitCode)
	switch {
	case err != nil:
		out.Problem = err.Error()
	case !md.Found:
		out.Problem = "no metadata found on " + path
	default:
		for _, n := range a.peers() {
			out.Generations = append(out.Generations, inspectGI(n.Name, md.ForPeer(n.Name, n.NodeID).GI))
		}
	}
	return nil
}

func (a giReader) readFromKernel(ctx context.Context, out *link.InspectVolume) error {
	for _, n := range a.peers() {
		res, err := a.h.Run(ctx, hostio.Command("drbdsetup", "get-gi", a.r.Name, strconv.Itoa(n.NodeID),
			strconv.Itoa(a.v.Number)))
		if err != nil {
			return fmt.Errorf("cannot read the generation identifiers of resource %s: %w", a.r.Name, err)
		}
		if res.ExitCode != 0 {
			out.Problem = fmt.Sprintf("peer %s: %s",
				n.Name, abbreviate(lastLine(strings.TrimSpace(string(res.Stderr)))))
			continue
		}
		gi, err := ParseGI(string(res.Stdout))
		if err != nil {
			out.Problem = fmt.Sprintf("peer %s: %v", n.Name, err)
			continue
		}
		out.Generations = append(out.Generations, inspectGI(n.Name, gi))
	}
	return nil
}

// peers returns the other diskful nodes. Diskless nodes have no generation identifiers.
func (a giReader) peers() []link.DRBDNode {
	return slices.DeleteFunc(slices.Clone(a.r.DRBD.Nodes), func(n link.DRBDNode) bool {
		return n.NodeID == a.me.NodeID || n.Diskless
	})
}

func inspectGI(peer string, gi drbd.GI) link.InspectGI {
	out := link.InspectGI{Peer: peer, Current: gi.Current.String(), Bitmap: gi.Bitmap.String()}
	for _, u := range gi.History {
		out.History = append(out.History, u.String())
	}
	return out
}
