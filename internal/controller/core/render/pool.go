package render

import (
	"math"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Pool renders a storage pool with its capacity.
func Pool(w *model.World, p *model.Pool) v1.StoragePool {
	out := v1.StoragePool{
		StoragePoolName:   p.Name,
		NodeName:          p.Node,
		ProviderKind:      p.Kind,
		Props:             Props(p.Props),
		UUID:              p.UUID,
		StaticTraits:      traits(p),
		SupportsSnapshots: capability.Of(p.Kind).Has(capability.Snapshots),
		FreeSpaceMgrName:  spaceName(p),
		SharedSpace:       p.SharedSpace,
		ExternalLocking:   p.ExternalLocking,
	}
	if p.Diskless() {
		unlimited := int64(math.MaxInt64)
		out.FreeCapacity, out.TotalCapacity = &unlimited, &unlimited
		return out
	}
	st, ok := w.PoolStatus.Get(p.Node, p.Name)
	if ok && st.Known {
		free, total := st.FreeKiB, st.TotalKiB
		out.FreeCapacity, out.TotalCapacity = &free, &total
	}
	if ok && w.Online(p.Node) {
		out.Disks = st.Disks
	}
	out.Reports = poolReports(w, p, st)
	return out
}

func poolReports(w *model.World, p *model.Pool, st *model.PoolStatus) []v1.ApiCallRc {
	if !w.Online(p.Node) {
		f := apierror.New(v1.WarnNotConnected,
			"No active connection to satellite '%s'; the free space shown is the last known value.", p.Node).
			Because("%s", describe.OfflineReason(w, p.Node)).
			Fix("See 'node list'. The controller reconnects automatically.")
		return []v1.ApiCallRc{f.RC()}
	}
	if st != nil && st.Problem != nil {
		return []v1.ApiCallRc{*st.Problem}
	}
	return nil
}

func traits(p *model.Pool) map[string]string {
	provisioning := "Fat"
	if p.Thin() {
		provisioning = "Thin"
	}
	t := map[string]string{"Provisioning": provisioning, "SupportsSnapshots": "false"}
	if capability.Of(p.Kind).Has(capability.Snapshots) {
		t["SupportsSnapshots"] = "true"
	}
	return t
}

func spaceName(p *model.Pool) string {
	if p.SharedSpace != "" {
		return p.SharedSpace
	}
	return p.Node + ";" + p.Name
}

// PoolDefinition renders a storage pool definition.
func PoolDefinition(p *model.PoolDefinition) v1.StoragePoolDefinition {
	return v1.StoragePoolDefinition{StoragePoolName: p.Name, Props: Props(p.Props)}
}

// Group renders a resource group.
func Group(g *model.Group) v1.ResourceGroup {
	f := g.Filter
	f.StoragePool = ""
	if len(f.StoragePoolList) == 1 {
		f.StoragePool = f.StoragePoolList[0]
	}
	out := v1.ResourceGroup{
		Name:         g.Name,
		Description:  g.Description,
		Props:        Props(g.Props),
		UUID:         g.UUID,
		SelectFilter: &f,
	}
	if g.PeerSlots > 0 {
		n := v1.FlexInt(g.PeerSlots)
		out.PeerSlots = &n
	}
	return out
}

// VolumeGroup renders a volume group.
func VolumeGroup(v model.VolumeGroup) v1.VolumeGroup {
	nr := int32(v.Number)
	out := v1.VolumeGroup{VolumeNumber: &nr, Props: Props(v.Props), UUID: v.UUID}
	if v.Gross {
		out.Flags = []string{"GROSS_SIZE"}
	}
	return out
}
