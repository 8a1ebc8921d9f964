package route

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// NoEffectWarning returns the warning for a request field that is accepted but ignored.
func NoEffectWarning(field, cause, fix string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.WarnInvalidConfig, Message: "Field '" + field + "' has no effect.",
		Cause: cause, Correction: fix}
}

// UnsupportedFieldWarnings returns a warning for each field of LINSTOR's API that is set in a request body
// but that Holdfast does not implement. Such fields are not rejected because existing clients send them.
func UnsupportedFieldWarnings(body any) []v1.ApiCallRc {
	u := fieldWarnings(prop.Warnings(initialProps(body)))
	switch in := body.(type) {
	case *[]v1.ResourceCreate:
		for i := range *in {
			u = append(u, UnsupportedFieldWarnings(&(*in)[i])...)
		}
	case *v1.AutoPlaceRequest:
		u.checkFilter(in.SelectFilter)
	case *v1.ResourceGroupAdjust:
		u.checkFilter(in.SelectFilter)
	case *v1.ResourceGroupModify:
		u.checkFilter(in.SelectFilter)
	case *v1.ResourceGroup:
		u.checkFilter(in.SelectFilter)
	case *v1.ResourceGroupSpawn:
		u.checkFilter(in.SelectFilter)
	case *v1.ResourceModify:
		u.addIf(in.DRBDTiebreaker != nil, "drbd_tiebreaker", "tiebreakers are placed automatically",
			"Set property DrbdOptions/auto-add-quorum-tiebreaker of the resource definition.")
	case *v1.InitAuthTokenRequest:
		u.addIf(in.NoHTTPS, "no_https", "HTTPS is set up in the controller's configuration file",
			"Set https.enabled to false in linstor.toml.")
	case *v1.SnapshotRollback:
		u.addIf(in.ZfsRollbackStrategy != "", "zfs_rollback_strategy", "the rollback method cannot be chosen",
			"Omit --zfs-rollback-strategy.")
	case *v1.BackupCreate:
		u.checkSnapshotName(in.DstSnapName)
	case *v1.BackupRestore:
		u.checkGroupMove(in.ForceMvRscGrp)
	case *v1.BackupShip:
		u.checkSnapshotName(in.DstSnapName)
		u.checkGroupMove(in.ForceMvRscGrp)
		u.addIf(in.DstNetIfName != "", "dst_net_if_name", "the routes of the target node choose its interface",
			"Omit --target-net-if.")
	case *v1.BackupSchedule:
		u.checkGroupMove(in.ForceMvRscGrp)
		u.addIf(in.ForceRestore, "force_restore", "a schedule only transfers snapshots",
			"Use 'backup ship --force-restore', or roll the resource in the other cluster back to a shipped snapshot.")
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

type fieldWarnings []v1.ApiCallRc

func (u *fieldWarnings) addIf(set bool, field, cause, fix string) {
	if set {
		*u = append(*u, NoEffectWarning(field, cause, fix))
	}
}

func (u *fieldWarnings) checkFilter(f *v1.AutoSelectFilter) {
	if f == nil {
		return
	}
	u.addIf(f.Overprovision != nil && *f.Overprovision != 0, "overprovision", "the placer ignores it",
		"Set property MaxOversubscriptionRatio of the storage pools.")
	u.addIf(f.PortCount > 1, "port_count", "the placer assigns one port to each replica",
		"Omit the field.")
}

func (u *fieldWarnings) checkSnapshotName(name string) {
	u.addIf(name != "", "dst_snap_name", "the snapshot keeps its name at the destination",
		"Give the source snapshot the desired name.")
}

func (u *fieldWarnings) checkGroupMove(set bool) {
	u.addIf(set, "force_mv_rsc_grp", "an existing resource remains in its resource group",
		"Move it with 'resource-definition modify RESOURCE --resource-group GROUP'.")
}
