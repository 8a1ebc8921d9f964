package resourcedefinition

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkReplicated refuses a change of size that DRBD could not make on all nodes.
func checkReplicated(w *model.World, d *model.Definition, v model.VolumeDefinition) error {
	have := replica.ActiveDisks(w, d.Name, v.Number)
	if len(have) == 0 {
		return nil
	}
	if desired.HasExactSize(w, d) {
		return apierror.New(v1.FailInvalidProp, "The size of the %s cannot change.", describe.VolumeDefinitionName(d.Name, v.Number)).
			Because("property '%s' fixes the size of DRBD's device", desired.KeyExactSize).
			Fix("Delete the property first.").Ref("RscDfn", d.Name)
	}
	if v.Resize != nil && v.Resize.Step != link.GrowStorage {
		return apierror.New(v1.FailNotAllUptodate, "The size of the %s cannot change now.", describe.VolumeDefinitionName(d.Name, v.Number)).
			Because("it is growing to %d KiB, and DRBD's metadata has been moved for that", v.SizeKiB).
			Fix("Wait until that has ended ('explain resource %s' says how far it is), then try again.", d.Name).Ref("RscDfn", d.Name)
	}
	var bad []string
	for _, r := range have {
		if why := notUpToDate(w, r, v.Number); why != "" {
			bad = append(bad, "on node '"+r.Node+"' "+why)
		}
	}
	if len(bad) == 0 {
		return nil
	}
	slices.Sort(bad)
	return apierror.New(v1.FailNotAllUptodate, "The size of the %s cannot change now.", describe.VolumeDefinitionName(d.Name, v.Number)).
		Because("all replicas must be up to date: %s", strings.Join(bad, "; ")).
		Fix("Wait for the resync, or bring the nodes back; a replica that will never return is removed with 'resource delete' or 'node lost'.").
		Ref("RscDfn", d.Name)
}

func notUpToDate(w *model.World, r *model.Resource, number int) string {
	if !w.Online(r.Node) {
		return "the satellite is not online (" + describe.OfflineReason(w, r.Node) + ")"
	}
	st, _ := w.ResourceStatus.Get(r.Definition, r.Node)
	vs, ok := st.Volume(number)
	switch {
	case !ok || vs.DiskState == "":
		return "the state of the disk is not known yet"
	case vs.DiskState != drbd.DiskUpToDate:
		return "the disk is " + vs.DiskState
	}
	return ""
}

// begin notes that the size changes, where several nodes have to make it in step.
func begin(w *model.World, d *model.Definition, v *model.VolumeDefinition) {
	if len(replica.VolumeDisks(w, d.Name, v.Number)) == 0 {
		return
	}
	if v.Resize == nil {
		v.Resize = &model.Resize{FromKiB: v.SizeKiB, NetKiB: replica.NetKiB(w, d.Name, v.Number), EndKiB: endOfDevices(w, d, v.Number)}
		return
	}
	next := model.Resize{FromKiB: v.Resize.FromKiB, NetKiB: v.Resize.NetKiB}
	if v.Resize.Step == link.GrowStorage {
		next.EndKiB = v.Resize.EndKiB
	}
	v.Resize = &next
}

// endOfDevices is where the largest device below DRBD ends; 0 where one is not known.
func endOfDevices(w *model.World, d *model.Definition, number int) int64 {
	end := int64(0)
	for _, r := range replica.VolumeDisks(w, d.Name, number) {
		st, _ := w.ResourceStatus.Get(d.Name, r.Node)
		vs, _ := st.Volume(number)
		kib := replica.BackingKiB(r, vs)
		if kib == 0 {
			return 0
		}
		end = max(end, kib)
	}
	return end
}

// changeGross checks and begins the change between the size of the device and that of
// the storage. v has the new meaning already.
func changeGross(w *model.World, d *model.Definition, v *model.VolumeDefinition) error {
	if len(replica.ActiveDisks(w, d.Name, v.Number)) == 0 {
		return nil
	}
	if v.Gross {
		return apierror.New(v1.FailInvalidVolumeSize, "The %s cannot be made smaller.", describe.VolumeDefinitionName(d.Name, v.Number)).
			Because("flag GROSS_SIZE makes DRBD's metadata a part of its size, and the end of a volume may hold data").
			Fix("Leave the flag out.").Ref("RscDfn", d.Name)
	}
	if err := checkReplicated(w, d, *v); err != nil {
		return err
	}
	begin(w, d, v)
	return nil
}
