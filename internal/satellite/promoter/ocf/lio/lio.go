// Package lio configures the Linux kernel's iSCSI target through configfs. It replaces the iSCSITarget and
// iSCSILogicalUnit resource agents, with the same parameters and the same result for initiators. It avoids
// targetcli, which takes seconds for every step while initiators wait.
//
// Invariant: a logical unit is removed only after the target has disconnected its initiators. An initiator
// that is told that its disk was removed fails its I/O, whereas an initiator that loses its connection waits.
package lio

import (
	"context"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/configfs"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// Directories of the kernel's SCSI target.
const (
	root      = "/sys/kernel/config/target"
	coreDir   = root + "/core"
	fabricDir = root + "/iscsi"
)

// Resource agents that this package replaces.
const (
	targetAgent = "iSCSITarget"
	unitAgent   = "iSCSILogicalUnit"
)

// otherTargetTools returns the tools of other iSCSI target implementations. If no implementation is
// specified, the agents use the first that they find.
func otherTargetTools() []string { return []string{"ietadm", "tgtadm", "tcm_node"} }

// supportsParams reports whether this package knows all parameters of an agent and needs none of the agent's
// defaults. An ignored parameter could expose a logical unit to all initiators.
func supportsParams(a *reactor.Agent) bool {
	known := []string{"implementation", "iqn", "portals", "incoming_username", "incoming_password",
		"allowed_initiators"}
	required := "portals"
	if a.Type == unitAgent {
		known = []string{"implementation", "target_iqn", "lun", "path", "scsi_sn", "product_id"}
		required = "scsi_sn"
	}
	return a.Param(required) != "" && !slices.ContainsFunc(a.Params, func(p reactor.Param) bool {
		return p.Value != "" && !slices.Contains(known, p.Name)
	})
}

// Handles reports whether this package replaces the agent on this host.
func Handles(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	if a == nil || a.Vendor != "heartbeat" {
		return false, nil
	}
	if !slices.Contains([]string{targetAgent, unitAgent}, a.Type) || !supportsParams(a) {
		return false, nil
	}
	switch a.Param("implementation") {
	case "lio-t": // requested explicitly
	case "":
		for _, tool := range otherTargetTools() {
			if found, err := h.Glob(ctx, "/usr/*bin/"+tool); err != nil || len(found) > 0 {
				return false, err
			}
		}
	default:
		return false, nil
	}
	// On a host without these modules, the external agent reports what is missing.
	return configfs.EnsureLoaded(ctx, h, root, "target_core_mod", "target_core_iblock", "iscsi_target_mod")
}

// Start creates the target or one of its logical units. Existing parts are kept.
func Start(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	k := open(ctx, h)
	if a.Type == targetAgent {
		k.startTarget(a)
	} else {
		k.startUnit(a, a.Instance+"_"+resource)
	}
	return k.Flush()
}

// Stop removes the target or one of its logical units.
func Stop(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	k := open(ctx, h)
	if a.Type == targetAgent {
		k.stopTarget(a)
	} else {
		k.stopUnit(a, a.Instance+"_"+resource)
	}
	return k.Flush()
}

// IsRunning reports whether the target or logical unit is visible to initiators.
func IsRunning(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) (bool, error) {
	k := open(ctx, h)
	running := false
	if a.Type == targetAgent {
		running = k.Get(tpgDir(a.Param("iqn"))+"/enable") == "1"
	} else {
		for _, link := range k.List(lunDir(a) + "/*/udev_path") {
			running = running || k.Get(link) == a.Param("path")
		}
	}
	return running, k.Flush()
}

// tpgDir returns the directory of a target's only portal group.
func tpgDir(iqn string) string { return fabricDir + "/" + iqn + "/tpgt_1" }

// lunDir returns the directory of a logical unit within its target.
func lunDir(a *reactor.Agent) string {
	return tpgDir(a.Param("target_iqn")) + "/lun/lun_" + a.Param("lun")
}

// targetConfig is the configuration of the kernel's iSCSI target.
type targetConfig struct{ *configfs.Tree }

func open(ctx context.Context, h hostio.Host) *targetConfig {
	return &targetConfig{configfs.Open(ctx, h, "iSCSI target")}
}
