package satlink

import (
	"slices"
	"strings"
	"unicode"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Limits for the memory that the status of a node may occupy.
const (
	// maxStatusBytes applies to the description of the host and to each replica. bytesPerDevice is added for each
	// of the replica's volumes or snapshots.
	maxStatusBytes = 256 << 10
	bytesPerDevice = 32 << 10
	// maxListBytes applies to the parts that list objects which the cluster may not know: the leftovers of the host
	// and of each pool, gateway targets and external files.
	maxListBytes = 4 << 20
	// maxNameBytes applies to the identifiers that are stored in the database.
	maxNameBytes = 255
	// maxLayerIDs is the number of layer identifiers per volume.
	maxLayerIDs = 16
	// maxErrorsPerReport is the number of error reports that are kept per node.
	maxErrorsPerReport = 100
)

// checkWelcome bounds a satellite's description of its host, and returns a violation if it is invalid.
func checkWelcome(w *model.World, node string, in *wire.Welcome) error {
	running := in.Running
	in.Running = nil
	if size := bound(in); size > maxStatusBytes {
		return violationf("the description of its host has %d KiB", size>>10)
	}
	in.Running = slices.DeleteFunc(slices.Clone(running), func(r wire.DRBDRunning) bool {
		_, own := w.Resources.Get(r.Name, node)
		return own
	})
	if size := bound(&in.Running); size > maxListBytes {
		return violationf("the list of its unknown DRBD resources has %d KiB", size>>10)
	}
	if in.Version < wire.MinVersion || in.Version > wire.Version {
		return violationf("it chose the protocol version %d, which was not offered", in.Version)
	}
	return checkUname(w, node, in)
}

// checkUname checks a host name. It becomes part of the DRBD configuration of the node's peers, which could no
// longer change their replicas if it were malformed or the name of another peer.
func checkUname(w *model.World, node string, in *wire.Welcome) error {
	if !isIdentifier(in.Uname) || strings.ContainsAny(in.Uname, `"\`) {
		return violationf("its host name %.80q is invalid", in.Uname)
	}
	n, ok := w.Nodes.Get(node)
	if !ok || in.Uname == "" {
		return nil
	}
	hasReplicas := replica.HasDRBDReplica(w, node)
	isEstablished := hasReplicas && n.Props[model.KeyHostName] == in.Uname
	if isEstablished || (!hasReplicas && !slices.Contains(in.Layers, v1.LayerTypeDrbd)) {
		return nil
	}
	if owner := replica.HostNameOwner(w, n, in.Uname); owner != nil {
		return violationf("it has the host name '%s' of node '%s', and DRBD could not tell them apart",
			in.Uname, owner.Name)
	}
	return nil
}

// isIdentifier reports whether a reported text may be stored in the database and sent to other nodes.
func isIdentifier(text string) bool {
	return len(text) <= maxNameBytes && !strings.ContainsFunc(text, unicode.IsControl)
}

// checkReport returns the bounded part of a report that concerns the node's own objects, or a violation. Reports
// about other objects are dropped, because an object may have been deleted while its report was in flight.
func checkReport(w *model.World, node string, in wire.Report) (wire.Report, error) {
	out := wire.Report{Services: in.Services, Files: in.Files}
	out.Errors = in.Errors[max(len(in.Errors)-maxErrorsPerReport, 0):]
	if size := bound(&out.Services) + bound(&out.Files); size > maxListBytes {
		return out, violationf("the report about its files has %d KiB", size>>10)
	}
	if in.Services != nil {
		own := *in.Services
		own.Services = slices.DeleteFunc(slices.Clone(own.Services), func(resource string) bool {
			_, has := w.Resources.Get(resource, node)
			return !has
		})
		out.Services = &own
	}
	for _, p := range in.Pools {
		pool, ok := w.Pools.Get(node, p.Name)
		if !ok {
			continue
		}
		if err := checkPoolReport(pool, &p); err != nil {
			return out, err
		}
		out.Pools = append(out.Pools, p)
	}
	out.Resources = make([]wire.ResourceReport, 0, len(in.Resources))
	for _, r := range in.Resources {
		known, err := checkResourceReport(w, node, &r)
		if err != nil {
			return out, err
		}
		if known {
			out.Resources = append(out.Resources, r)
		}
	}
	return out, nil
}

func checkPoolReport(pool *model.Pool, p *wire.PoolReport) error {
	free, total := p.FreeKiB, p.TotalKiB
	if size := bound(p); size > maxListBytes {
		return violationf("the report about storage pool '%s' has %d KiB", pool.Name, size>>10)
	}
	if pool.Diskless() {
		p.FreeKiB, p.TotalKiB = free, total // the largest integer stands for "unlimited"
	}
	if strings.ContainsFunc(p.Identity, unicode.IsControl) {
		return violationf("the identity of storage pool '%s' contains control characters", pool.Name)
	}
	return nil
}

// checkResourceReport checks the report about a replica or about the snapshots of a resource. It returns false if
// the cluster has no such object.
func checkResourceReport(w *model.World, node string, r *wire.ResourceReport) (known bool, err error) {
	definition, isSnapshots := wire.ParseInstructionName(r.Name)
	replica, known := w.Resources.Get(r.Name, node)
	devices := 0
	if known {
		r.Name, devices = replica.Definition, len(replica.Volumes)
	}
	if isSnapshots {
		for s := range w.Snapshots.Under(definition) {
			known, devices = true, devices+len(s.Volumes)
		}
	}
	if !known {
		return false, nil
	}
	if size := bound(r); size > maxStatusBytes+devices*bytesPerDevice {
		return false, violationf("the report about resource '%s' has %d KiB", definition, size>>10)
	}
	switch model.Progress(r.Progress) {
	case model.ProgressWorking, model.ProgressReady, model.ProgressFailed, model.ProgressDeleted: // valid
	default:
		return false, violationf("resource '%s' has the invalid progress %.40q", definition, r.Progress)
	}
	if replica == nil {
		return true, nil
	}
	if hasDuplicates(r) {
		return false, violationf("the report about resource '%s' lists a volume or a state twice", definition)
	}
	if !hasValidIdentifiers(replica, r) {
		return false, violationf("the report about resource '%s' has invalid or too many identifiers", definition)
	}
	return true, nil
}

// hasDuplicates reports whether a list that identifies the series of a metric has an entry twice.
func hasDuplicates(r *wire.ResourceReport) bool {
	if repeats(r.Volumes, func(v wire.VolumeReport) int { return v.Number }) {
		return true
	}
	if r.DRBD == nil {
		return false
	}
	return repeats(r.DRBD.Suspended, func(reason string) string { return reason }) ||
		slices.ContainsFunc(r.DRBD.Links, func(l wire.DRBDLink) bool {
			return repeats(l.Volumes, func(v wire.DRBDPeerVolume) int { return v.Number })
		})
}

func repeats[T any, K comparable](list []T, key func(T) K) bool {
	if len(list) < 2 {
		return false
	}
	seen := make(map[K]bool, len(list))
	for _, x := range list {
		seen[key(x)] = true
	}
	return len(seen) < len(list)
}

// hasValidIdentifiers checks the values that are stored while a replica is taken over from LINSTOR. Layer
// identifiers accumulate, so those that are already stored count too.
func hasValidIdentifiers(replica *model.Resource, r *wire.ResourceReport) bool {
	count := len(replica.LayerIDs)
	for _, v := range r.Volumes {
		if !isIdentifier(v.Identity) {
			return false
		}
		for key, id := range v.LayerIDs {
			if !isIdentifier(key) || !isIdentifier(id) {
				return false
			}
			if _, stored := replica.LayerIDs[key]; !stored {
				count++
			}
		}
	}
	return count <= max(len(replica.LayerIDs), maxLayerIDs*(len(replica.Volumes)+1))
}
