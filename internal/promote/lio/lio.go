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
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/promote"
	"github.com/holdfast-storage/holdfast/internal/run"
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
func understood(a *promote.Agent) bool {
	known, needed := []string{"implementation", "iqn", "portals", "incoming_username", "incoming_password", "allowed_initiators"}, "portals"
	if a.Type == unitAgent {
		known, needed = []string{"implementation", "target_iqn", "lun", "path", "scsi_sn", "product_id"}, "scsi_sn"
	}
	return a.Param(needed) != "" && !slices.ContainsFunc(a.Params, func(p promote.Param) bool { return p.Value != "" && !slices.Contains(known, p.Name) })
}

// Does tells whether the package does the work of an agent on this host.
func Does(ctx context.Context, h run.Host, a *promote.Agent) (bool, error) {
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
	if loaded, err := exists(ctx, h, root); loaded || err != nil {
		return loaded, err
	}
	// A host without these modules has the agent say what is missing.
	r, err := h.Run(ctx, run.Command("modprobe", "-a", "target_core_mod", "target_core_iblock", "iscsi_target_mod"))
	if run.NotInstalled(err) || err == nil && r.ExitCode != 0 {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return exists(ctx, h, root)
}

// Start makes the target, or one of its units; what is there already stays.
func Start(ctx context.Context, h run.Host, a *promote.Agent, resource string) error {
	k := kernel{ctx: ctx, host: h}
	if a.Type == targetAgent {
		k.startTarget(a)
	} else {
		k.startUnit(a, a.Instance+"_"+resource)
	}
	return k.flush()
}

// Stop removes the target, or one of its units.
func Stop(ctx context.Context, h run.Host, a *promote.Agent, resource string) error {
	k := kernel{ctx: ctx, host: h}
	if a.Type == targetAgent {
		k.stopTarget(a)
	} else {
		k.stopUnit(a, a.Instance+"_"+resource)
	}
	return k.flush()
}

// Runs tells whether initiators find the target, or the unit.
func Runs(ctx context.Context, h run.Host, a *promote.Agent, _ string) (bool, error) {
	k := kernel{ctx: ctx, host: h}
	on := false
	if a.Type == targetAgent {
		on = k.get(group(a.Param("iqn"))+"/enable") == "1"
	} else {
		for _, link := range k.list(unit(a) + "/*/udev_path") {
			on = on || k.get(link) == a.Param("path")
		}
	}
	return on, k.err
}

// group is the folder of a target's only portal group.
func group(iqn string) string { return fabric + "/" + iqn + "/tpgt_1" }

// unit is the folder of a unit within its target.
func unit(a *promote.Agent) string {
	return group(a.Param("target_iqn")) + "/lun/lun_" + a.Param("lun")
}

// kernel reads and writes the configuration files, until the first error. Changes are gathered, and
// made by one process before anything is read: each process is time for which initiators wait.
type kernel struct {
	ctx     context.Context
	host    run.Host
	err     error
	changes strings.Builder
}

// put writes a file as it is, in one piece. A line end would become a part of names and passwords.
const put = `put() { printf %s "$2" >"$1" || { echo "$1 cannot be written" >&2; exit 1; }; }` + "\n"

func (k *kernel) change(words ...string) {
	for _, w := range words {
		k.changes.WriteString("'" + strings.ReplaceAll(w, "'", `'\''`) + "' ")
	}
	k.changes.WriteString("\n")
}

// flush makes the gathered changes. They are the input of the shell: some are secrets.
func (k *kernel) flush() error {
	if k.changes.Len() > 0 && k.err == nil {
		if _, err := run.Must(k.ctx, k.host, run.Cmd{Argv: []string{"sh", "-e"}, Stdin: []byte(put + k.changes.String())}); err != nil {
			k.err = fmt.Errorf("configure the kernel's iSCSI target: %w", err)
		}
	}
	k.changes.Reset()
	return k.err
}

func (k *kernel) set(file, value string) { k.change("put", file, value) }

func (k *kernel) mkdir(dir string) { k.change("mkdir", "-p", dir) }

func (k *kernel) rmdir(dir string) { k.change("rmdir", dir) }

// link makes a symbolic link of the same name in another folder.
func (k *kernel) link(to, in, name string) {
	if at := path.Join(in, name); !k.has(at) {
		k.change("ln", "-s", to, at)
	}
}

func (k *kernel) list(pattern string) []string {
	if k.flush() != nil {
		return nil
	}
	found, err := k.host.Glob(k.ctx, pattern)
	k.err = err
	return found
}

func (k *kernel) has(name string) bool { return len(k.list(name)) > 0 }

// get reads a file; a missing one is empty.
func (k *kernel) get(file string) string {
	if k.flush() != nil {
		return ""
	}
	data, err := k.host.ReadFile(k.ctx, file)
	if !errors.Is(err, fs.ErrNotExist) {
		k.err = err
	}
	return strings.TrimSpace(string(data))
}

func exists(ctx context.Context, h run.Host, name string) (bool, error) {
	found, err := h.Glob(ctx, name)
	return len(found) > 0, err
}
