package routes

import (
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// NoEffect returns the warning for a request field that is accepted but ignored.
func NoEffect(field, cause, fix string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.WarnInvalidConfig, Message: "Field '" + field + "' has no effect.",
		Cause: cause, Correction: fix}
}

// Unsupported returns a warning for each field of LINSTOR's API that is set in a request body but that
// Holdfast does not implement. Such fields are not rejected because existing clients send them.
func Unsupported(body any) []v1.ApiCallRc {
	u := unsupported(prop.Warnings(initialProps(body)))
	switch in := body.(type) {
	case *[]v1.ResourceCreate:
		for i := range *in {
			u = append(u, Unsupported(&(*in)[i])...)
		}
	case *v1.ResourceCreate:
		u.snapshots(in.SnapNames, in.CopyAllSnaps)
	case *v1.ResourceMakeAvailable:
		u.snapshots(in.SnapNames, in.CopyAllSnaps)
	case *v1.AutoPlaceRequest:
		u.snapshots(in.SnapNames, in.CopyAllSnaps)
		u.filter(in.SelectFilter)
	case *v1.ResourceGroupAdjust:
		u.snapshots(in.SnapNames, in.CopyAllSnaps)
		u.filter(in.SelectFilter)
	case *v1.ResourceGroupModify:
		u.snapshots(in.SnapNames, in.CopyAllSnaps)
		u.filter(in.SelectFilter)
	case *v1.ResourceGroup:
		u.filter(in.SelectFilter)
	case *v1.ResourceGroupSpawn:
		u.filter(in.SelectFilter)
	case *v1.ResourceModify:
		u.add(in.DRBDTiebreaker != nil, "drbd_tiebreaker", "tiebreakers are placed automatically",
			"Set property DrbdOptions/auto-add-quorum-tiebreaker of the resource definition.")
	case *v1.NodeRestore:
		u.add(in.DeleteSnapshots, "delete_snapshots", "the snapshots remain on the node",
			"Delete them with 'snapshot delete RESOURCE SNAPSHOT -n NODE'.")
	case *v1.SnapshotRollback:
		u.add(in.ZfsRollbackStrategy != "", "zfs_rollback_strategy", "the rollback method cannot be chosen",
			"Omit --zfs-rollback-strategy.")
	case *v1.BackupCreate:
		u.snapshotName(in.DstSnapName)
	case *v1.BackupRestore:
		u.moveGroup(in.ForceMvRscGrp)
	case *v1.BackupShip:
		u.snapshotName(in.DstSnapName)
		u.moveGroup(in.ForceMvRscGrp)
		u.add(in.DstNetIfName != "", "dst_net_if_name", "the network interface of a transfer cannot be chosen",
			"Omit --target-net-if.")
	case *v1.BackupSchedule:
		u.moveGroup(in.ForceMvRscGrp)
		u.add(in.ForceRestore, "force_restore", "a schedule only transfers snapshots",
			"Use 'backup ship --force-restore', or roll the target back to a shipped snapshot.")
	}
	return u
}

// initialProps returns the properties that a request sets on the object that it creates.
func initialProps(body any) (prop.Class, map[string]string) {
	switch in := body.(type) {
	case *v1.Node:
		return prop.Node, in.Props
	case *v1.StoragePool:
		return prop.StoragePool, in.Props
	case *v1.StoragePoolDefinition:
		return prop.StoragePoolDefinition, in.Props
	case *v1.ResourceGroup:
		return prop.ResourceGroup, in.Props
	case *v1.VolumeGroup:
		return prop.VolumeGroup, in.Props
	case *v1.ResourceGroupSpawn:
		return prop.ResourceDefinition, in.ResourceDefinitionProps
	case *v1.ResourceDefinitionCloneRequest:
		return prop.ResourceDefinition, in.OverrideProps
	case *v1.ResourceDefinitionCreate:
		if in.ResourceDefinition != nil {
			return prop.ResourceDefinition, in.ResourceDefinition.Props
		}
	case *v1.VolumeDefinitionCreate:
		if in.VolumeDefinition != nil {
			return prop.VolumeDefinition, in.VolumeDefinition.Props
		}
	case *v1.ResourceCreate:
		if in.Resource != nil {
			return prop.Resource, in.Resource.Props
		}
	}
	return "", nil
}

type unsupported []v1.ApiCallRc

func (u *unsupported) add(set bool, field, cause, fix string) {
	if set {
		*u = append(*u, NoEffect(field, cause, fix))
	}
}

func (u *unsupported) snapshots(names []string, all bool) {
	const cause, fix = "existing snapshots are not copied to new replicas", "Take a new snapshot, or use backups."
	u.add(len(names) > 0, "snap_names", cause, fix)
	u.add(all, "copy_all_snaps", cause, fix)
}

func (u *unsupported) filter(f *v1.AutoSelectFilter) {
	if f == nil {
		return
	}
	u.add(f.Overprovision != nil && *f.Overprovision != 0, "overprovision", "the placer ignores it",
		"Set property MaxOversubscriptionRatio of the storage pools.")
	u.add(f.PortCount > 1, "port_count", "the placer assigns one port to each replica",
		"Omit the field.")
}

func (u *unsupported) snapshotName(name string) {
	u.add(name != "", "dst_snap_name", "the snapshot keeps its name at the destination",
		"Give the source snapshot the desired name.")
}

func (u *unsupported) moveGroup(set bool) {
	u.add(set, "force_mv_rsc_grp", "an existing resource remains in its resource group",
		"Move it with 'resource-definition modify RESOURCE --resource-group GROUP'.")
}
