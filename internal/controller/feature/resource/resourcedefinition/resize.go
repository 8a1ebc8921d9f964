package resourcedefinition

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkExpectedSize rejects a request that is based on a size that the volume no longer has.
func checkExpectedSize(d *model.Definition, v model.VolumeDefinition, expectedKiB *int64) error {
	if expectedKiB == nil || *expectedKiB == v.SizeKiB {
		return nil
	}
	return apierror.New(v1.FailResourceBusy, "The %s was resized by another request.",
		describe.VolumeDefinitionName(d.Name, v.Number)).
		Because("it has %d KiB, but this request is based on %d KiB", v.SizeKiB, *expectedKiB).
		Fix("Repeat the command if the volume should grow further.").Ref("RscDfn", d.Name)
}

// disksThatMayBeSmaller returns the replicas, by resource and node, that are not known to have the size of a volume.
func disksThatMayBeSmaller(w *model.World, d *model.Definition, v model.VolumeDefinition) (out [][2]string) {
	for r := range w.Resources.Under(d.Name) {
		if !replica.HasActiveDisk(r) {
			continue
		}
		st, isCurrent := replica.CurrentStatus(w, r)
		// With DRBD, the workflow ends only when all disks have the size.
		hasSize := r.DRBD != nil || (isCurrent && st.Progress == model.ProgressReady)
		if v.Resize != nil || !hasSize {
			out = append(out, [2]string{r.Definition, r.Node})
		}
	}
	return out
}

// checkResizable rejects a resize that DRBD could not perform on all nodes.
func checkResizable(w *model.World, d *model.Definition, v model.VolumeDefinition) error {
	disks := replica.ActiveDisks(w, d.Name, v.Number)
	if len(disks) == 0 {
		return nil
	}
	if desired.HasExactSize(w, d) {
		return apierror.New(v1.FailInvalidProp, "Cannot resize the %s.",
			describe.VolumeDefinitionName(d.Name, v.Number)).
			Because("property '%s' fixes the size of DRBD's device", desired.KeyExactSize).
			Fix("Delete the property first.").Ref("RscDfn", d.Name)
	}
	if v.Resize != nil && v.Resize.Step != link.GrowStorage {
		return apierror.New(v1.FailNotAllUpToDate, "Cannot resize the %s now.",
			describe.VolumeDefinitionName(d.Name, v.Number)).
			Because("it is growing to %d KiB, and DRBD's metadata has already been moved", v.SizeKiB).
			Fix("Wait until that has finished ('explain resource %s' shows the progress), then try again.",
				d.Name).Ref("RscDfn", d.Name)
	}
	var problems []string
	for _, r := range disks {
		if reason := notUpToDateReason(w, r, v.Number); reason != "" {
			problems = append(problems, "on node '"+r.Node+"' "+reason)
		}
	}
	if len(problems) == 0 {
		return nil
	}
	slices.Sort(problems)
	// XOSTOR retries if the message contains "non-UpToDate DRBD device".
	return apierror.New(v1.FailNotAllUpToDate, "Cannot resize the %s now: it has a non-UpToDate DRBD device.",
		describe.VolumeDefinitionName(d.Name, v.Number)).
		Because("all replicas must be up to date: %s", strings.Join(problems, "; ")).
		Fix("Wait for the resync, or bring the nodes online. Remove a permanently lost replica with 'resource delete' "+
			"or 'node lost'.").
		Ref("RscDfn", d.Name)
}

// growsDuringResync reports whether a request grows a volume that has an inconsistent disk. Incus and Proxmox remove
// DrbdOptions/ExactSize directly before a resize, which makes DRBD resync the few MiB that it gains.
func growsDuringResync(w *model.World, r *route.Request) bool {
	d, v, err := findVolume(w, r)
	if size := r.Body.(*v1.VolumeDefinitionModify).SizeKiB; err != nil || size == nil || *size <= v.SizeKiB {
		return false
	}
	return slices.ContainsFunc(replica.ActiveDisks(w, d.Name, v.Number), func(res *model.Resource) bool {
		st, _ := w.ResourceStatus.Get(d.Name, res.Node)
		vs, _ := st.Volume(v.Number)
		return w.Online(res.Node) && vs.DiskState == drbd.DiskInconsistent
	})
}

func notUpToDateReason(w *model.World, r *model.Resource, number int) string {
	if !w.Online(r.Node) {
		return "the satellite is offline (" + describe.OfflineReason(w, r.Node) + ")"
	}
	st, _ := w.ResourceStatus.Get(r.Definition, r.Node)
	vs, ok := st.Volume(number)
	switch {
	case !ok || vs.DiskState == "":
		return "the disk state is not known yet"
	case vs.DiskState != drbd.DiskUpToDate:
		return "the disk is " + vs.DiskState
	}
	return ""
}

// startResize records a resize that the nodes must perform in coordinated steps.
func startResize(w *model.World, d *model.Definition, v *model.VolumeDefinition) {
	if len(replica.VolumeDisks(w, d.Name, v.Number)) == 0 {
		return
	}
	if v.Resize == nil {
		v.Resize = &model.Resize{
			FromKiB:        v.SizeKiB,
			NetKiB:         replica.NetKiB(w, d.Name, v.Number),
			PreviousEndKiB: largestBackingKiB(w, d, v.Number),
		}
		return
	}
	next := model.Resize{FromKiB: v.Resize.FromKiB, NetKiB: v.Resize.NetKiB}
	if v.Resize.Step == link.GrowStorage {
		next.PreviousEndKiB = v.Resize.PreviousEndKiB
	}
	v.Resize = &next
}

// largestBackingKiB returns the size of the largest backing device below DRBD, or 0 if any size is unknown.
func largestBackingKiB(w *model.World, d *model.Definition, number int) int64 {
	largest := int64(0)
	for _, r := range replica.VolumeDisks(w, d.Name, number) {
		st, _ := w.ResourceStatus.Get(d.Name, r.Node)
		vs, _ := st.Volume(number)
		kib := replica.BackingKiB(r, vs)
		if kib == 0 {
			return 0
		}
		largest = max(largest, kib)
	}
	return largest
}

// changeGross validates and starts a change of the GROSS_SIZE flag, which selects whether the size refers to
// the DRBD device or to its backing storage. v already has the new flag.
func changeGross(w *model.World, d *model.Definition, v *model.VolumeDefinition) error {
	if len(replica.ActiveDisks(w, d.Name, v.Number)) == 0 {
		return nil
	}
	if v.Gross {
		return apierror.New(v1.FailInvalidVolumeSize, "Cannot shrink the %s.",
			describe.VolumeDefinitionName(d.Name, v.Number)).
			Because("with the flag GROSS_SIZE, the size includes DRBD's metadata, so the usable size would decrease, "+
				"and the end of the volume may contain data").
			Fix("Omit the flag.").Ref("RscDfn", d.Name)
	}
	if err := checkResizable(w, d, *v); err != nil {
		return err
	}
	startResize(w, d, v)
	return nil
}
