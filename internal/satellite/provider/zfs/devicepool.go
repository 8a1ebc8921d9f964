package zfs

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// Backing is the name of the pool.
func (*Provider) Backing(_ v1.ProviderKind, name string) string { return name }

// ScanDevicePool looks for the pool, its mark and its devices.
func (*Provider) ScanDevicePool(ctx context.Context, h hostio.Host, _ v1.ProviderKind, name string) (provider.DevicePoolState, error) {
	var s provider.DevicePoolState
	if err := checkPoolName(name); err != nil {
		return s, err
	}
	// -P and -L give whole paths with links resolved.
	c := hostio.Command("zpool", "list", "-H", "-P", "-L", "-v", name)
	r, err := h.Run(ctx, c)
	if err != nil {
		return s, fmt.Errorf("list devices of ZFS pool %s: %w", name, err)
	}
	if r.ExitCode != 0 {
		if strings.Contains(string(r.Stderr), "no such pool") {
			return s, nil
		}
		return s, fmt.Errorf("list devices of ZFS pool %s: %w", name, &hostio.ExitError{Cmd: c, Result: r})
	}
	s.Exists = true
	for line := range strings.Lines(string(r.Stdout)) {
		if f := strings.Fields(line); len(f) > 0 && strings.HasPrefix(f[0], "/") {
			s.Devices = append(s.Devices, f[0])
		}
	}
	r, err = hostio.Must(ctx, h, hostio.Command("zfs", "list", "-H", "-d", "0", "-o", propPool, name))
	if err != nil {
		return s, fmt.Errorf("read mark of ZFS pool %s: %w", name, err)
	}
	s.Owned = strings.TrimSpace(string(r.Stdout)) == name
	return s, nil
}

// PlanDevicePool makes the pool in one command that also marks it.
func (*Provider) PlanDevicePool(want provider.DevicePool, have provider.DevicePoolState) ([]provider.Step, error) {
	if err := checkPoolName(want.Name); err != nil {
		return nil, err
	}
	layout, opts, err := splitArgs(want)
	if err != nil {
		return nil, err
	}
	if have.Exists && !have.Owned {
		return nil, apierror.New(v1.FailExistsStoragePool, "ZFS pool %s exists", want.Name).
			Because("its property %s is not %s, so this request has not made it", propPool, want.Name).
			Fix("Use another pool name, or create the storage pool on the ZFS pool as it is.")
	}
	if have.Exists {
		return nil, nil
	}
	args := []string{"zpool", "create", "-O", propPool + "=" + want.Name}
	if !mounted(opts) {
		args = append(args, "-m", "none")
	}
	args = append(append(append(args, opts.Words()...), want.Name), layout...)
	for _, d := range want.Devices {
		args = append(args, d.Path)
	}
	return []provider.Step{step(provider.EffectCreate,
		"create ZFS pool "+want.Name, args...)}, nil
}

// mounted tells whether the user's options say where to mount the pool.
func mounted(opts toolopt.Options) bool {
	return slices.ContainsFunc(opts, func(o toolopt.Given) bool { return o.Name == "-m" || strings.HasPrefix(o.Value, "mountpoint=") })
}

var (
	layoutWord = regexp.MustCompile(`^(mirror|raidz[123]?|draid[123]?(:[0-9]+[dcs])*)$`)
	poolName   = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.:-]*$`)
	reserved   = regexp.MustCompile(`^(mirror|raidz|draid|spare|log$|c[0-9])`)
)

// splitArgs takes the RAID level, which zpool wants behind the pool's name, out of
// the user's words and refuses what would override zpool's own checks.
func splitArgs(want provider.DevicePool) (layout []string, opts toolopt.Options, err error) {
	for field, words := range map[string][]string{"pv_create_arguments": want.Args.PV,
		"vg_create_arguments": want.Args.VG, "lv_create_arguments": want.Args.LV} {
		if len(words) > 0 {
			return nil, nil, badArgs(field, "the pool is not of kind LVM", "Leave it out.")
		}
	}
	var rest []string
	for _, w := range want.Args.Zpool {
		if layoutWord.MatchString(w) {
			layout = append(layout, w)
		} else {
			rest = append(rest, w)
		}
	}
	if len(layout) > 1 {
		return nil, nil, badArgs("zpool_create_arguments", fmt.Sprintf("several RAID levels are given: %v", layout), "Give one.")
	}
	if opts, err = toolopt.ZpoolCreate().ParseWords(rest); err != nil {
		return nil, nil, badArgs("zpool_create_arguments", err.Error(), "Use only "+toolopt.ZpoolCreate().Allowed()+
			" and a RAID level; give devices in device_paths, and clear one whose data is not needed with wipefs -a.")
	}
	return layout, opts, nil
}

func checkPoolName(name string) error {
	if poolName.MatchString(name) && !reserved.MatchString(name) && len(name) < maxDataset {
		return nil
	}
	return apierror.New(v1.FailInvalidStoragePoolName, "pool_name %q cannot be used", name).
		Because("ZFS pool names begin with a letter, have letters, digits and _.:-, and are not like mirror, raidz, draid, spare, log or c0").
		Fix("Use another pool name.")
}

func badArgs(field, cause, fix string) error {
	return apierror.New(v1.FailInvalidRequest, "field %s cannot be used", field).Because("%s", cause).Fix("%s", fix)
}
