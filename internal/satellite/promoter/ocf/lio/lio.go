// Package lio makes iSCSI targets of the Linux kernel by its configuration files. It does the
// work of the resource agents iSCSITarget and iSCSILogicalUnit, from the same parameters and
// with the same result for initiators, but without targetcli, which takes seconds for every
// step while initiators wait.
//
// Invariant: a unit goes only after the target has let go of its initiators. One that is told
// that its disk is gone fails its programs, while one that has lost its connection waits.
package lio

import (
	"context"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/configfs"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// Folders of the kernel's target software.
const (
	root   = "/sys/kernel/config/target"
	core   = root + "/core"
	fabric = root + "/iscsi"
)

// The agents whose work is done here.
const (
	targetAgent = "iSCSITarget"
	unitAgent   = "iSCSILogicalUnit"
)

// others are the tools of other target software. The agents take the first that they find
// where no software is named.
func others() []string { return []string{"ietadm", "tgtadm", "tcm_node"} }

// understood tells whether the package knows all parameters of an agent, and needs none of the agent's
// defaults. An ignored parameter could open a unit to all initiators.
func understood(a *reactor.Agent) bool {
	known, needed := []string{"implementation", "iqn", "portals", "incoming_username", "incoming_password", "allowed_initiators"}, "portals"
	if a.Type == unitAgent {
		known, needed = []string{"implementation", "target_iqn", "lun", "path", "scsi_sn", "product_id"}, "scsi_sn"
	}
	return a.Param(needed) != "" && !slices.ContainsFunc(a.Params, func(p reactor.Param) bool { return p.Value != "" && !slices.Contains(known, p.Name) })
}

// Does tells whether the package does the work of an agent on this host.
func Does(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	if a == nil || a.Vendor != "heartbeat" || a.Type != targetAgent && a.Type != unitAgent || !understood(a) {
		return false, nil
	}
	switch a.Param("implementation") {
	case "lio-t":
	case "":
		for _, tool := range others() {
			if found, err := h.Glob(ctx, "/usr/*bin/"+tool); err != nil || len(found) > 0 {
				return false, err
			}
		}
	default:
		return false, nil
	}
	// A host without these modules has the agent say what is missing.
	return configfs.Load(ctx, h, root, "target_core_mod", "target_core_iblock", "iscsi_target_mod")
}

// Start makes the target, or one of its units; what is there already stays.
func Start(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	k := open(ctx, h)
	if a.Type == targetAgent {
		k.startTarget(a)
	} else {
		k.startUnit(a, a.Instance+"_"+resource)
	}
	return k.Flush()
}

// Stop removes the target, or one of its units.
func Stop(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	k := open(ctx, h)
	if a.Type == targetAgent {
		k.stopTarget(a)
	} else {
		k.stopUnit(a, a.Instance+"_"+resource)
	}
	return k.Flush()
}

// Runs tells whether initiators find the target, or the unit.
func Runs(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) (bool, error) {
	k := open(ctx, h)
	on := false
	if a.Type == targetAgent {
		on = k.Get(group(a.Param("iqn"))+"/enable") == "1"
	} else {
		for _, link := range k.List(unit(a) + "/*/udev_path") {
			on = on || k.Get(link) == a.Param("path")
		}
	}
	return on, k.Flush()
}

// group is the folder of a target's only portal group.
func group(iqn string) string { return fabric + "/" + iqn + "/tpgt_1" }

// unit is the folder of a unit within its target.
func unit(a *reactor.Agent) string {
	return group(a.Param("target_iqn")) + "/lun/lun_" + a.Param("lun")
}

// kernel is the configuration of the kernel's iSCSI target.
type kernel struct{ *configfs.Tree }

func open(ctx context.Context, h hostio.Host) *kernel {
	return &kernel{configfs.Open(ctx, h, "iSCSI target")}
}
