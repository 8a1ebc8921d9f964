package promoter

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/ganesha"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/ipaddr"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// needs are what an agent needs beside itself: a program with its package, and kernel modules.
type needs struct {
	program, pkg string
	modules      []string
}

func needsOf(a *reactor.Agent) needs {
	switch a.Type {
	case "portblock":
		return needs{program: "iptables", pkg: "iptables"}
	case "nfsserver":
		return needs{"exportfs", "nfs-kernel-server", []string{"nfsd"}}
	case ganesha.Agent:
		return needs{program: ganesha.Program, pkg: "nfs-ganesha-vfs"}
	case "nvmet-port":
		return needs{modules: []string{"nvmet_tcp"}}
	case "iSCSITarget":
		return map[string]needs{"": {modules: []string{"iscsi_target_mod"}}, "lio-t": {modules: []string{"iscsi_target_mod"}},
			"lio": {program: "tcm_node", pkg: "lio-utils"}, "tgt": {program: "tgtadm", pkg: "tgt"},
			"iet": {program: "ietadm", pkg: "iscsitarget"}, "scst": {program: "scstadmin", pkg: "scstadmin"}}[a.Param("implementation")]
	}
	return needs{}
}

// Equipped returns an error that names the first agent, program, kernel module or network that the
// host lacks for the start list of a target, and the correction.
func Equipped(ctx context.Context, h hostio.Host, entries []reactor.Entry) error {
	for _, e := range entries {
		if e.Agent == nil {
			continue
		}
		if err := equippedFor(ctx, h, e.Agent); err != nil {
			return err
		}
	}
	return nil
}

func equippedFor(ctx context.Context, h hostio.Host, a *reactor.Agent) error {
	has := func(pattern string) bool {
		found, err := h.Glob(ctx, pattern)
		return err == nil && len(found) > 0
	}
	if a.Type != ganesha.Agent && !has(AgentPath(a)) {
		return fmt.Errorf("the host lacks %s; install the package resource-agents", AgentPath(a))
	}
	n := needsOf(a)
	if n.program != "" && !has("/usr/*bin/"+n.program) && !has("/usr/local/*bin/"+n.program) && !has("/*bin/"+n.program) {
		return fmt.Errorf("the host lacks %s; install the package %s", n.program, n.pkg)
	}
	for _, module := range n.modules {
		if has("/sys/module/" + module) {
			continue
		}
		if r, err := h.Run(ctx, hostio.Command("modprobe", "--dry-run", "--quiet", module)); err == nil && r.ExitCode != 0 {
			return fmt.Errorf("the running kernel lacks the module %s; install the kernel package that has it", module)
		}
	}
	if ip, err := netip.ParseAddr(a.Param("ip")); err == nil && a.Type == "IPaddr2" {
		return ipaddr.OnLink(ctx, h, ip)
	}
	return nil
}
