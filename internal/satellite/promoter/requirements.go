package promoter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/ganesha"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/ipaddr"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// requirements lists the dependencies of an agent: a binary with its package, and kernel modules.
type requirements struct {
	binary, pkg string
	modules     []string
}

func requirementsOf(a *reactor.Agent) requirements {
	switch a.Type {
	case "portblock", gatewayconf.AllowlistAgent:
		return requirements{binary: "iptables", pkg: "iptables"}
	case "nfsserver":
		return requirements{"exportfs", "nfs-kernel-server", []string{"nfsd"}}
	case ganesha.Agent:
		return requirements{binary: ganesha.Binary, pkg: "nfs-ganesha-vfs"}
	case "nvmet-port":
		return requirements{modules: []string{"nvmet_tcp"}}
	case "iSCSITarget":
		return map[string]requirements{
			"":      {modules: []string{"iscsi_target_mod"}},
			"lio-t": {modules: []string{"iscsi_target_mod"}},
			"lio":   {binary: "tcm_node", pkg: "lio-utils"},
			"tgt":   {binary: "tgtadm", pkg: "tgt"},
			"iet":   {binary: "ietadm", pkg: "iscsitarget"},
			"scst":  {binary: "scstadmin", pkg: "scstadmin"},
		}[a.Param("implementation")]
	}
	return requirements{}
}

// CheckRequirements verifies that the host can run the start list of a gateway target. The error names the
// first missing agent, binary, kernel module or network, and how to fix it.
func CheckRequirements(ctx context.Context, h hostio.Host, entries []reactor.Entry) error {
	for _, e := range entries {
		if e.Agent == nil {
			continue
		}
		if err := checkAgent(ctx, h, e.Agent); err != nil {
			return err
		}
	}
	return nil
}

func checkAgent(ctx context.Context, h hostio.Host, a *reactor.Agent) error {
	exists := func(pattern string) bool {
		found, err := h.Glob(ctx, pattern)
		return err == nil && len(found) > 0
	}
	if a.Type == gatewayconf.AllowlistAgent {
		if isActive, err := IsReactorActive(ctx, h); isActive || err != nil {
			return cmp.Or(err, errors.New("drbd-reactor cannot restrict the networks of NVMe clients; "+
				"stop and disable it, so that the satellite serves the target"))
		}
	}
	isBuiltIn := a.Type == ganesha.Agent || a.Type == gatewayconf.AllowlistAgent
	if !isBuiltIn && !exists(AgentPath(a)) {
		return fmt.Errorf("%s is missing on the host; install the package resource-agents", AgentPath(a))
	}
	req := requirementsOf(a)
	hasBinary := func(name string) bool {
		return exists("/usr/*bin/"+name) || exists("/usr/local/*bin/"+name) || exists("/*bin/"+name)
	}
	if req.binary != "" && !hasBinary(req.binary) {
		return fmt.Errorf("%s is missing on the host; install the package %s", req.binary, req.pkg)
	}
	for _, module := range req.modules {
		if exists("/sys/module/" + module) {
			continue
		}
		if r, err := h.Run(ctx, hostio.Command("modprobe", "--dry-run", "--quiet", module)); err == nil &&
			r.ExitCode != 0 {
			return fmt.Errorf("the running kernel has no module %s; install the kernel package that provides it",
				module)
		}
	}
	if ip, err := netip.ParseAddr(a.Param("ip")); err == nil && a.Type == "IPaddr2" {
		return ipaddr.CheckOnLink(ctx, h, ip)
	}
	return nil
}
