package status

import (
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/protection"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func listVolumes(w *model.World, r *route.Request) ([]v1.VolumeSummary, error) {
	out, names := []v1.VolumeSummary{}, route.NameFilter(r, "resources")
	for d := range w.Definitions.All {
		if names.Has(d.Name) {
			out = append(out, summarize(w, d))
		}
	}
	return out, nil
}

func getVolume(w *model.World, r *route.Request) (v1.VolumeSummary, error) {
	d, err := apicall.FindDefinition(w, r.Param("resource"))
	if err != nil {
		return v1.VolumeSummary{}, err
	}
	return summarize(w, d), nil
}

func summarize(w *model.World, d *model.Definition) v1.VolumeSummary {
	h, latest := health.Of(w, d), backup.LatestOf(w, d)
	out := v1.VolumeSummary{
		Name: d.Name, UUID: d.UUID, ResourceGroup: d.Group, Health: h.Condition(d),
		DesiredReplicas: h.Desired, UsableReplicas: h.Usable, Replicas: []v1.ReplicaSummary{},
		Encrypted: isEncrypted(w, d), Protected: protection.Covers(w, d), BackupProblem: latest.Problem,
		Snapshots: len(slices.Collect(w.UserSnapshots(d.Name))), ReplicationTLS: replicationTLS(w, d),
	}
	if !latest.Backup.IsZero() {
		out.LastBackup = latest.Backup.UnixMilli()
	}
	for _, v := range d.Volumes {
		out.SizeKiB += v.SizeKiB
		out.Resizing = out.Resizing || v.Resize != nil
	}
	for r := range w.Resources.Under(d.Name) {
		summary, usedKiB := summarizeReplica(w, r, h)
		out.Replicas = append(out.Replicas, summary)
		if usedKiB != nil && (out.UsedKiB == nil || *usedKiB > *out.UsedKiB) {
			out.UsedKiB = usedKiB
		}
	}
	return out
}

// summarizeReplica also returns the space that the replica occupies, or nil if it is unknown or has no disk.
func summarizeReplica(w *model.World, r *model.Resource, h health.Health) (out v1.ReplicaSummary, usedKiB *int64) {
	out = v1.ReplicaSummary{Node: r.Node, State: health.DescribeDiskless(r)}
	if state, ok := h.Replicas.Lookup(r.Node); ok {
		out.State = h.Shown(w, r.Definition, state).Text()
	}
	if r.Diskless == model.Diskful && len(r.Volumes) > 0 {
		out.StoragePool = r.Volumes[0].Pool
	}
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok {
		return out, nil
	}
	// A node that is offline has not grown its file system either.
	out.FileSystemGrowing = hasSmallerFileSystem(w, st)
	if !w.Online(r.Node) {
		return out, nil
	}
	out.InUse, out.Mounted, out.MountProblem = st.InUse, len(st.FilledKiB) > 0, st.MountProblem
	var allocatedKiB int64
	for _, v := range st.Volumes {
		allocatedKiB += v.AllocatedKiB
		if v.DevicePath != "" {
			out.Devices = append(out.Devices, stablePath(st, v))
		}
	}
	if out.StoragePool == "" || len(st.Volumes) == 0 {
		return out, nil
	}
	return out, &allocatedKiB
}

// hasSmallerFileSystem reports whether a mounted file system has yet to grow. The report of a diskless node may still
// have the previous size of the device.
func hasSmallerFileSystem(w *model.World, st *model.ResourceStatus) bool {
	d, _ := w.Definitions.Get(st.Definition)
	return slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool {
		filledKiB, isMounted := st.FilledKiB[vd.Number]
		vs, _ := st.Volume(vd.Number)
		return isMounted && (filledKiB < vs.UsableKiB || (!vd.Gross && filledKiB < vd.SizeKiB))
	})
}

// stablePath prefers a link to a loop device, whose number may belong to another volume after a boot.
func stablePath(st *model.ResourceStatus, v model.VolumeStatus) string {
	if st.LinkDir != "" && strings.HasPrefix(v.DevicePath, "/dev/loop") {
		return st.LinkDir + "/" + strconv.Itoa(v.Number)
	}
	return v.DevicePath
}

func isEncrypted(w *model.World, d *model.Definition) (hasDisk bool) {
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless != model.Diskful {
			continue
		}
		if !model.HasLayer(r.Stack, v1.LayerTypeLuks) {
			return false
		}
		hasDisk = true
	}
	return hasDisk
}

// replicationTLS returns VolumeSummary.ReplicationTLS. One end of a connection is enough to know its state.
func replicationTLS(w *model.World, d *model.Definition) string {
	var replicas, silent, encrypted, clearText int
	for r := range w.Resources.Under(d.Name) {
		if r.DRBD == nil || r.Inactive {
			continue
		}
		replicas++
		st, ok := w.ResourceStatus.Get(d.Name, r.Node)
		if !ok || st.DRBD == nil || !w.Online(r.Node) {
			silent++
			continue
		}
		for _, l := range st.DRBD.Links {
			if l.TLS {
				encrypted++
			} else {
				clearText++
			}
		}
	}
	switch {
	case replicas < 2:
		return ""
	case clearText > 0 && encrypted > 0:
		return "partly"
	case clearText > 0:
		return "no"
	case silent > 1 || encrypted == 0:
		return "unknown"
	}
	return "yes"
}
