package doctor

import (
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// poolFindings reports the pools of a resource that are full or cannot be used.
func poolFindings(w *model.World, d *model.Definition) []v1.DoctorFinding {
	var out []v1.DoctorFinding
	for r := range w.Resources.Under(d.Name) {
		for _, pool := range poolsOf(r) {
			st, ok := w.PoolStatus.Get(r.Node, pool)
			if !ok || st.Problem == nil || !w.Online(r.Node) {
				continue
			}
			out = append(out, v1.DoctorFinding{Kind: v1.DoctorStoragePool, Nodes: []string{r.Node},
				Message: fmt.Sprintf("On %s, %s: %s.", r.Node, st.Problem.Message, st.Problem.Cause),
				Advice:  []v1.DoctorAdvice{{Node: r.Node, Text: st.Problem.Correction}}})
		}
	}
	return out
}

func poolsOf(r *model.Resource) []string {
	var out []string
	for _, v := range r.Volumes {
		out = append(out, v.Pool)
		for _, p := range v.Parts {
			out = append(out, p.Pool)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// detachedDiskFindings reports replicas whose disks were detached after I/O errors, with the steps to attach
// them again.
func detachedDiskFindings(w *model.World, d *model.Definition) []v1.DoctorFinding {
	var nodes []string
	var attach []v1.DoctorAdvice
	for _, r := range activeReplicas(w, d.Name) {
		if r.Diskless != model.Diskful || !prop.IsTrue(r.Props[replica.KeySkipDisk]) {
			continue
		}
		nodes = append(nodes, r.Node)
		attach = append(attach, v1.DoctorAdvice{
			Text:    "Once the storage of " + r.Node + " works and has free space, attach its disk again:",
			Command: fmt.Sprintf("holdfast resource set-property %s %s %s", r.Node, d.Name, replica.KeySkipDisk)})
	}
	if len(nodes) == 0 {
		return nil
	}
	return []v1.DoctorFinding{{
		Kind:   v1.DoctorDisk,
		Nodes:  nodes,
		Advice: append(closeDeviceAdvice(w, d), attach...),
		Message: fmt.Sprintf("Property %s is set on %s, which happens after I/O errors from a failed disk or a full "+
			"pool. If no replica is UpToDate, attach all disks before you use the volume, "+
			"because any of them may have the latest data.",
			replica.KeySkipDisk, describe.NodeNames(nodes)),
	}}
}

// closeDeviceAdvice returns the advice to close the devices of a resource that has no UpToDate replica. DRBD
// does not attach a disk below a Primary that may have seen newer data.
func closeDeviceAdvice(w *model.World, d *model.Definition) []v1.DoctorAdvice {
	all := activeReplicas(w, d.Name)
	if slices.ContainsFunc(all, func(r *model.Resource) bool { return replica.IsUpToDate(w, r) }) {
		return nil
	}
	var out []v1.DoctorAdvice
	for _, r := range all {
		if !replica.IsInUse(w, r) {
			continue
		}
		out = append(out,
			v1.DoctorAdvice{
				Node:    r.Node,
				Command: "drbdsetup secondary " + d.Name + " --force=yes",
				Text: "No replica is UpToDate, and DRBD does not attach a disk while the device is open. On " + r.Node +
					", force the resource to Secondary. This fails the pending writes, " +
					"none of which has been acknowledged:",
			},
			v1.DoctorAdvice{
				Node: r.Node,
				Text: "Close the device on " + r.Node + ": stop the applications that use it and unmount it.",
			})
	}
	return out
}
