package drbd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Paths and file contents on the node.
const (
	resourceDir  = "/var/lib/linstor.d"
	backupDir    = resourceDir + "/.backup"
	includeFile  = "/etc/drbd.d/linstor-resources.res"
	includeText  = "include \"" + resourceDir + "/*.res\";\n"
	hostnamePath = "/proc/sys/kernel/hostname"
	// bootServiceLinks matches if drbd.service is enabled.
	bootServiceLinks = "/etc/systemd/system/*.wants/drbd.service"
)

// hostInfo caches facts about the node for the lifetime of the layer.
type hostInfo struct {
	tools drbd.Tools
	// uname is the kernel's host name, by which the DRBD tools identify the node.
	uname string
	// modprobeError explains why a module could not be loaded. It is empty if there was no failure.
	modprobeError string
	// dirsCreated reports that the directories exist. includeWarning describes a problem with the include
	// file.
	dirsCreated    bool
	includeWarning string
}

// notInPathMessage is the text of exec.ErrNotFound, which does not match fs.ErrNotExist. The text is compared
// because layers do not import os/exec.
const notInPathMessage = "executable file not found"

func isNotInstalled(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || (err != nil && strings.Contains(err.Error(), notInPathMessage))
}

// Support checks whether the node can run DRBD resources. If necessary, it loads the kernel module and
// creates the directory for resource files.
func (l *Layer) Support(ctx context.Context, h hostio.Host) layer.Support {
	if err := l.hostLock.Acquire(ctx, 1); err != nil {
		return layer.Support{Reasons: []string{err.Error()}}
	}
	defer l.hostLock.Release(1)
	var out layer.Support
	for _, name := range []string{"drbdadm", "drbdsetup", "drbdmeta"} {
		_, err := h.Run(ctx, hostio.Command(name, "--version"))
		if isNotInstalled(err) {
			out.Reasons = append(out.Reasons, fmt.Sprintf("%s is not installed (package drbd-utils)", name))
		} else if err != nil {
			out.Reasons = append(out.Reasons, fmt.Sprintf("cannot run %s: %v", name, err))
		}
	}
	if len(out.Reasons) > 0 {
		return out
	}
	if err := l.host.refresh(ctx, h, true); err != nil {
		return layer.Support{Reasons: []string{err.Error()}}
	}
	out.Versions = l.host.tools.Versions()
	for _, a := range drbd.Advisories(l.host.tools) {
		text := a.Text + " " + a.Fix
		if !a.Blocking {
			out.Warnings = append(out.Warnings, text)
			continue
		}
		if l.host.modprobeError != "" && !l.host.tools.Kernel.Known() {
			text += " (" + l.host.modprobeError + ")"
		}
		out.Reasons = append(out.Reasons, text)
	}
	if l.host.includeWarning != "" {
		out.Warnings = append(out.Warnings, l.host.includeWarning)
	}
	if links, _ := h.Glob(ctx, bootServiceLinks); len(links) > 0 {
		out.StartsAtBoot = true
		out.Warnings = append(out.Warnings, "drbd.service is enabled. After a power cut, it continues an interrupted "+
			"resync without the blocks that were lost. Run 'systemctl disable drbd.service'; the satellite starts "+
			"its resources itself.")
	}
	if len(out.Reasons) == 0 {
		out.Running = l.Running(ctx, h)
	}
	return out
}

// loadHostInfo returns the cached facts about the node, after collecting any that are missing.
func (l *Layer) loadHostInfo(ctx context.Context, h hostio.Host) (hostInfo, error) {
	if err := l.hostLock.Acquire(ctx, 1); err != nil {
		return hostInfo{}, err
	}
	defer l.hostLock.Release(1)
	err := l.host.refresh(ctx, h, false)
	return l.host, err
}

// refresh reads the DRBD versions and the host name and creates the directories. Unless force is set, it
// skips what it has done before.
func (n *hostInfo) refresh(ctx context.Context, h hostio.Host, force bool) error {
	if force || !n.tools.Kernel.Known() || !n.tools.Utils.Known() {
		if err := n.detectTools(ctx, h); err != nil {
			return err
		}
	}
	if force || n.uname == "" {
		data, err := h.ReadFile(ctx, hostnamePath)
		if err != nil {
			return fmt.Errorf("cannot read the host name: %w", err)
		}
		n.uname = strings.TrimSpace(string(data))
	}
	if force || !n.dirsCreated {
		return n.createDirs(ctx, h)
	}
	return nil
}

func (n *hostInfo) detectTools(ctx context.Context, h hostio.Host) error {
	tools, err := readVersions(ctx, h)
	if err != nil {
		return err
	}
	n.modprobeError = ""
	if !tools.Kernel.Known() {
		if n.modprobeError, err = loadModules(ctx, h); err != nil {
			return err
		}
		if tools, err = readVersions(ctx, h); err != nil {
			return err
		}
	}
	if tools.HasProxy, err = hasProxy(ctx, h); err != nil {
		return err
	}
	n.tools = tools
	return nil
}

// hasProxy looks for the program through which drbdadm configures DRBD Proxy. It does not run it, because a proxy that
// is only stopped must not change the paths of connections.
func hasProxy(ctx context.Context, h hostio.Host) (bool, error) {
	for _, dir := range []string{"/usr/sbin", "/usr/bin", "/sbin", "/usr/local/sbin", "/usr/local/bin"} {
		found, err := h.Glob(ctx, dir+"/drbd-proxy-ctl")
		if err != nil {
			return false, fmt.Errorf("cannot look for DRBD Proxy: %w", err)
		}
		if len(found) > 0 {
			return true, nil
		}
	}
	return false, nil
}

func readVersions(ctx context.Context, h hostio.Host) (drbd.Tools, error) {
	r, err := h.Run(ctx, hostio.Command("drbdadm", "--version"))
	if isNotInstalled(err) {
		return drbd.Tools{}, errors.New("drbdadm is not installed (package drbd-utils)")
	}
	if err != nil {
		return drbd.Tools{}, fmt.Errorf("cannot determine the DRBD version: %w", err)
	}
	t, err := ParseAdmVersion(string(r.Stdout))
	if err != nil || t.Kernel.Known() {
		return t, err
	}
	// Old tools do not report the kernel version. /proc/drbd does, as long as the module is loaded.
	if text, err := h.ReadFile(ctx, "/proc/drbd"); err == nil {
		if v, err := ParseProcDRBD(string(text)); err == nil {
			t.Kernel = v
		}
	}
	return t, nil
}

// loadModules loads the DRBD kernel modules. failure is the error output for the first module that could not
// be loaded.
func loadModules(ctx context.Context, h hostio.Host) (failure string, err error) {
	for _, module := range []string{"drbd", "drbd_transport_tcp"} {
		r, err := h.Run(ctx, hostio.Command("modprobe", module))
		switch {
		case isNotInstalled(err):
			return "modprobe is not installed", nil
		case err != nil:
			return "", fmt.Errorf("cannot load kernel module %s: %w", module, err)
		case r.ExitCode != 0:
			return fmt.Sprintf("modprobe %s: %s",
				module, abbreviate(lastLine(strings.TrimSpace(string(r.Stderr))))), nil
		}
	}
	return "", nil
}

// createDirs creates the directories for resource files and makes drbdadm include them.
func (n *hostInfo) createDirs(ctx context.Context, h hostio.Host) error {
	for _, dir := range []string{backupDir, filepath.Dir(includeFile)} {
		found, err := h.Glob(ctx, dir)
		if err != nil {
			return fmt.Errorf("cannot check for directory %s: %w", dir, err)
		}
		if len(found) > 0 {
			continue
		}
		if _, err := hostio.RunChecked(ctx, h, hostio.Command("mkdir", "-p", dir)); err != nil {
			return fmt.Errorf("cannot create directory %s: %w", dir, err)
		}
	}
	note, err := ensureIncludeFile(ctx, h)
	if err != nil {
		return err
	}
	n.dirsCreated, n.includeWarning = true, note
	return nil
}

var includeLine = regexp.MustCompile(`(?m)^\s*include\s+"?` + regexp.QuoteMeta(resourceDir) + `/\*\.res"?\s*;`)

// ensureIncludeFile creates the file that makes drbdadm read the resource files. It never modifies an
// existing file, and returns a warning if that file does not have the include line.
func ensureIncludeFile(ctx context.Context, h hostio.Host) (note string, err error) {
	text, err := h.ReadFile(ctx, includeFile)
	if errors.Is(err, fs.ErrNotExist) {
		err = h.WriteFile(ctx, hostio.File{Path: includeFile, Data: []byte(includeText), Mode: 0o644, Exclusive: true})
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return "", fmt.Errorf("cannot write %s: %w", includeFile, err)
		}
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("cannot read %s: %w", includeFile, err)
	}
	if !includeLine.Match(text) {
		return fmt.Sprintf("%s does not contain the line %s and was left unchanged. "+
			"drbdadm will only find the resources with -c.", includeFile, strings.TrimSpace(includeText)), nil
	}
	return "", nil
}
