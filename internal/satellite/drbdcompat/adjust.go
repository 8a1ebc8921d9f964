//go:build linux

// Package drbdcompat turns off drbd.ResyncWithoutReplication on hosts whose drbd-utils do not know that option.
//
// DRBD tells a peer about the option only when they connect, and "drbdadm adjust" creates and connects a peer in one
// run. Its connect commands are therefore deferred until the option has been set through the kernel's netlink
// interface. They are drbdadm's last stage, so the order of all other commands stays the same.
package drbdcompat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// RealHost is a host with all optional capabilities.
type RealHost interface {
	hostio.Host
	hostio.Streamer
	hostio.Resolver
}

// Host returns a host on which "drbdadm adjust RESOURCE" also turns the option off, if the resource file cannot.
func Host(h RealHost) RealHost { return &host{RealHost: h, turnOff: turnOff} }

type host struct {
	RealHost
	turnOff func(context.Context, []peerDevice) error
	// utils caches the version of drbdadm. The workaround remains correct after an upgrade.
	utils atomic.Pointer[drbd.Version]
}

// Run implements hostio.Host.
func (h *host) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if !isAdjust(c.Argv) {
		return h.RealHost.Run(ctx, c)
	}
	tools, err := h.tools(ctx)
	if err != nil {
		return hostio.Result{}, fmt.Errorf("cannot determine the versions of DRBD: %w", err)
	}
	if isDefault, canTurnOff := tools.ResyncsWithoutReplication(); !isDefault || canTurnOff {
		return h.RealHost.Run(ctx, c)
	}
	return h.adjust(ctx, c)
}

func isAdjust(argv []string) bool {
	if len(argv) < 3 || argv[0] != "drbdadm" || slices.Contains(argv, "--dry-run") {
		return false
	}
	return slices.Contains(argv[:len(argv)-1], "adjust") // the last argument is a name
}

func (h *host) tools(ctx context.Context) (drbd.Tools, error) {
	if utils := h.utils.Load(); utils != nil {
		if text, err := h.ReadFile(ctx, "/proc/drbd"); err == nil {
			kernel, err := drbdlayer.ParseProcDRBD(string(text))
			return drbd.Tools{Kernel: kernel, Utils: *utils}, err
		}
	}
	result, err := hostio.RunChecked(ctx, h.RealHost, hostio.Command("drbdadm", "--version"))
	if err != nil {
		return drbd.Tools{}, err
	}
	tools, err := drbdlayer.ParseAdmVersion(string(result.Stdout))
	if err == nil {
		h.utils.Store(&tools.Utils)
	}
	return tools, err
}

// adjust returns the result of the first command that fails.
func (h *host) adjust(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	result, connects, err := h.adjustWithoutConnecting(ctx, c)
	if err != nil {
		return result, err
	}
	// A run that has failed may have created peers as well.
	if err := h.configurePeers(ctx, c.Argv[len(c.Argv)-1]); err != nil {
		if result.ExitCode != 0 {
			return result, nil
		}
		return result, fmt.Errorf("cannot turn off %s: %w", drbd.ResyncWithoutReplication, err)
	}
	for _, connect := range connects {
		connected, err := h.RealHost.Run(ctx, connect)
		if err != nil {
			return connected, err
		}
		if result.ExitCode == 0 {
			result = connected
		}
	}
	return result, nil
}

const (
	deferredPrefix = "deferred: "
	setupScript    = `#!/bin/sh
[ "$1" = connect ] || exec drbdsetup "$@"
echo "` + deferredPrefix + `drbdsetup $*"
`
)

func (h *host) adjustWithoutConnecting(
	ctx context.Context, c hostio.Cmd,
) (result hostio.Result, connects []hostio.Cmd, err error) {
	// The writable directories may be mounted with noexec.
	fd, err := unix.MemfdCreate("drbdsetup", unix.MFD_CLOEXEC)
	if err != nil {
		return result, nil, fmt.Errorf("cannot create the wrapper of drbdsetup: %w", err)
	}
	script := os.NewFile(uintptr(fd), fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), fd))
	defer func() { err = errors.Join(err, script.Close()) }()
	if _, err := script.WriteString(setupScript); err != nil {
		return result, nil, fmt.Errorf("cannot write the wrapper of drbdsetup: %w", err)
	}
	c.Argv = slices.Concat(c.Argv[:1], []string{"--drbdsetup=" + script.Name()}, c.Argv[1:])
	result, err = h.RealHost.Run(ctx, c)
	result.Stderr = []byte(strings.ReplaceAll(string(result.Stderr), script.Name(), "drbdsetup"))
	for line := range strings.Lines(string(result.Stdout)) {
		if command, ok := strings.CutPrefix(line, deferredPrefix); ok {
			connects = append(connects, hostio.Command(strings.Fields(command)...))
		}
	}
	return result, connects, err
}

func (h *host) configurePeers(ctx context.Context, resource string) error {
	result, err := hostio.RunChecked(ctx, h.RealHost, hostio.Command("drbdsetup", "status", resource, "--json"))
	if err != nil {
		return err
	}
	states, err := drbdlayer.ParseStatus(result.Stdout)
	if err != nil {
		return err
	}
	var devices []peerDevice
	for peer, connection := range states[resource].Connections {
		for volume := range connection.Volumes {
			devices = append(devices, peerDevice{resource, peer, volume})
		}
	}
	return h.turnOff(ctx, devices)
}
