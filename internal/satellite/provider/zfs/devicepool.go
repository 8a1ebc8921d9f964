package zfs

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// BackingName returns the name of the pool.
func (*Provider) BackingName(_ v1.ProviderKind, name string) string { return name }

// ScanDevicePool checks whether the pool exists, and reads its ownership property and its devices.
func (*Provider) ScanDevicePool(
	ctx context.Context, h hostio.Host, _ v1.ProviderKind, name string,
) (provider.DevicePoolState, error) {
	var s provider.DevicePoolState
	if err := checkPoolName(name); err != nil {
		return s, err
	}
	// -P and -L print full paths with symlinks resolved.
	c := hostio.Command("zpool", "list", "-H", "-P", "-L", "-v", name)
	r, err := h.Run(ctx, c)
	if err != nil {
		return s, fmt.Errorf("cannot list the devices of ZFS pool %s: %w", name, err)
	}
	if r.ExitCode != 0 {
		if strings.Contains(string(r.Stderr), "no such pool") {
			return s, nil
		}
		return s, fmt.Errorf("cannot list the devices of ZFS pool %s: %w", name, &hostio.ExitError{Cmd: c, Result: r})
	}
	s.Exists = true
	for line := range strings.Lines(string(r.Stdout)) {
		if f := strings.Fields(line); len(f) > 0 && strings.HasPrefix(f[0], "/") {
			s.Devices = append(s.Devices, f[0])
		}
	}
	r, err = hostio.RunChecked(ctx, h, hostio.Command("zfs", "list", "-H", "-d", "0", "-o", propPool, name))
	if err != nil {
		return s, fmt.Errorf("cannot read the ownership property of ZFS pool %s: %w", name, err)
	}
	s.Owned = strings.TrimSpace(string(r.Stdout)) == name
	return s, nil
}

// PlanDevicePool creates the pool and sets its ownership property with a single command.
func (*Provider) PlanDevicePool(want provider.DevicePool, have provider.DevicePoolState) ([]provider.Step, error) {
	if err := checkPoolName(want.Name); err != nil {
		return nil, err
	}
	layout, opts, err := splitArgs(want)
	if err != nil {
		return nil, err
	}
	if have.Exists && !have.Owned {
		return nil, apierror.New(v1.FailExistsStoragePool, "ZFS pool %s already exists", want.Name).
			Because("its property %s is not %s, so it was not created by this request", propPool, want.Name).
			Fix("Use another pool name, or create the storage pool on the existing ZFS pool.")
	}
	if have.Exists {
		return nil, nil
	}
	args := []string{"zpool", "create", "-O", propPool + "=" + want.Name}
	if !hasMountPoint(opts) {
		args = append(args, "-m", "none")
	}
	args = append(append(append(args, opts.Args()...), want.Name), layout...)
	for _, d := range want.Devices {
		args = append(args, d.Path)
	}
	return []provider.Step{newStep(provider.EffectCreate,
		"create ZFS pool "+want.Name, args...)}, nil
}

// PlanExtension adds the devices to a pool without redundancy. zpool itself refuses that for a pool with redundancy.
func (*Provider) PlanExtension(
	want provider.DevicePool, added []string, _ provider.DevicePoolState,
) ([]provider.Step, error) {
	layout, _, err := splitArgs(want)
	if err != nil || len(added) == 0 {
		return nil, err
	}
	if len(layout) > 0 {
		return nil, apierror.New(v1.FailInvalidRequest, "cannot extend ZFS pool %s", want.Name).
			Because("it has the layout %s, and ZFS cannot undo a wrong choice of the new layout", layout[0]).
			Fix("Run zpool add or zpool attach on the node, or create another pool from the new devices.")
	}
	return []provider.Step{newStep(provider.EffectModify, "extend ZFS pool "+want.Name,
		append([]string{"zpool", "add", want.Name}, added...)...)}, nil
}

// hasMountPoint reports whether the user's options specify a mount point for the pool.
func hasMountPoint(opts toolopt.Options) bool {
	return slices.ContainsFunc(opts, func(o toolopt.Option) bool {
		return o.Name == "-m" || strings.HasPrefix(o.Value, "mountpoint=")
	})
}

var (
	layoutPattern       = regexp.MustCompile(`^(mirror|raidz[123]?|draid[123]?(:[0-9]+[dcs])*)$`)
	poolNamePattern     = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.:-]*$`)
	reservedNamePattern = regexp.MustCompile(`^(mirror|raidz|draid|spare|log$|c[0-9])`)
)

// splitArgs extracts the RAID level from the user's arguments, because zpool expects it after the pool name.
// It rejects options that would override zpool's own checks.
func splitArgs(want provider.DevicePool) (layout []string, opts toolopt.Options, err error) {
	for field, words := range map[string][]string{"pv_create_arguments": want.Args.PV,
		"vg_create_arguments": want.Args.VG, "lv_create_arguments": want.Args.LV} {
		if len(words) > 0 {
			return nil, nil, invalidArgumentsError(field, "the pool is not of kind LVM", "Omit it.")
		}
	}
	if want.RAIDLevel != "" {
		return nil, nil, invalidArgumentsError("raid_level", "the pool is not of kind LVM",
			"Omit it, and pass mirror, raidz or raidz2 in zpool_create_arguments.")
	}
	var rest []string
	for _, w := range want.Args.Zpool {
		if layoutPattern.MatchString(w) {
			layout = append(layout, w)
		} else {
			rest = append(rest, w)
		}
	}
	if len(layout) > 1 {
		return nil, nil, invalidArgumentsError("zpool_create_arguments",
			fmt.Sprintf("it specifies several RAID levels: %v", layout),
			"Specify only one RAID level.")
	}
	if opts, err = toolopt.ZpoolCreate().ParseWords(rest); err != nil {
		return nil, nil, invalidArgumentsError("zpool_create_arguments", err.Error(), "Use only "+toolopt.ZpoolCreate().
			AllowedOptions()+
			" and a RAID level; specify devices in device_paths, and clear a device whose data is not needed "+
			"with wipefs -a.")
	}
	return layout, opts, nil
}

func checkPoolName(name string) error {
	if poolNamePattern.MatchString(name) && !reservedNamePattern.MatchString(name) && len(name) < maxDatasetLength {
		return nil
	}
	return apierror.New(v1.FailInvalidStoragePoolName, "pool_name %q is invalid", name).
		Because("a ZFS pool name must start with a letter, contain only letters, digits and _.:-, " +
			"and must not resemble mirror, raidz, draid, spare, log or c0").
		Fix("Use another pool name.")
}

func invalidArgumentsError(field, cause, fix string) error {
	return apierror.New(v1.FailInvalidRequest, "field %s is invalid", field).Because("%s", cause).Fix("%s", fix)
}
