package lvm

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// noteThin says what the thin pool's name stands for: "pool", "other" or nothing.
const noteThin = "thin"

// poolNames are the volume group and the thin pool of a device pool. The name of a thin pool
// may give both, as GROUP/POOL.
func poolNames(kind v1.ProviderKind, name string) backing {
	if vg, thin, _ := strings.Cut(name, "/"); thin != "" && kind == v1.ProviderKindLvmThin {
		return backing{vg: vg, thin: thin}
	}
	if kind == v1.ProviderKindLvmThin {
		return backing{vg: "linstor_" + name, thin: name}
	}
	return backing{vg: name}
}

// Backing is StorDriver/StorPoolName of a device pool.
func (*Provider) Backing(kind v1.ProviderKind, name string) string {
	b := poolNames(kind, name)
	if b.thin == "" {
		return b.vg
	}
	return b.lv(b.thin)
}

// ScanDevicePool looks for the volume group and its thin pool.
func (*Provider) ScanDevicePool(ctx context.Context, h hostio.Host, kind v1.ProviderKind, name string) (provider.DevicePoolState, error) {
	var s provider.DevicePoolState
	b := poolNames(kind, name)
	if err := checkPoolName(kind, name); err != nil {
		return s, err
	}
	f, err := readFacts(ctx, h, []string{b.vg})
	if err != nil {
		return s, err
	}
	g, ok := f.vgs[b.vg]
	if !ok {
		if f.complaint != "" && !strings.Contains(f.complaint, "not found") {
			return s, apierror.New(v1.FailStoragePoolConfigurationError, "volume group %s cannot be read", b.vg).
				Because("%s", f.complaint).Fix("Mend the volume group, or use another pool name.")
		}
		return s, nil
	}
	s = provider.DevicePoolState{Exists: true, Devices: g.pvs}
	for _, t := range g.Tags {
		s.Owned = s.Owned || t == tagPool+name
	}
	if l, ok := f.lvs[b.vg][b.thin]; ok && b.thin != "" {
		s.Notes = map[string]string{noteThin: "other"}
		if l.thinPool() {
			s.Notes[noteThin] = "pool"
		}
	}
	return s, nil
}

// PlanDevicePool makes the volume group in one command, since pvcreate on its own
// would leave devices behind in a crash that nothing tells from a user's; then
// the thin pool. The group's tag marks whose it is.
func (*Provider) PlanDevicePool(want provider.DevicePool, have provider.DevicePoolState) ([]provider.Step, error) {
	if err := checkPoolName(want.Kind, want.Name); err != nil {
		return nil, err
	}
	args, err := readArgs(want)
	if err != nil {
		return nil, err
	}
	b := poolNames(want.Kind, want.Name)
	if have.Exists && !have.Owned {
		return nil, apierror.New(v1.FailExistsStoragePool, "volume group %s exists", b.vg).
			Because("it carries no tag %s%s, so this request has not made it", tagPool, want.Name).
			Fix("Use another pool name, or create the storage pool on the volume group as it is.")
	}
	var steps []provider.Step
	if !have.Exists {
		words := []string{"-qq", "--addtag", tagPool + want.Name}
		words = append(append(words, args.pv.Words()...), args.vg.Words()...)
		words = append(words, b.vg)
		for _, d := range want.Devices {
			words = append(words, d.Path)
		}
		steps = append(steps, step(provider.EffectCreate,
			"create volume group "+b.vg, command("vgcreate", words...)))
	}
	if b.thin == "" || have.Notes[noteThin] == "pool" {
		return steps, nil
	}
	if have.Notes[noteThin] == "other" {
		return nil, apierror.New(v1.FailExistsStoragePool, "thin pool %s cannot be created", b.lv(b.thin)).
			Because("a logical volume of that name exists and is no thin pool").
			Fix("Remove it with lvremove %s if its data is not needed, or use another pool name.", b.lv(b.thin))
	}
	return append(steps, thinPool(want, args.lv, b)), nil
}

func thinPool(want provider.DevicePool, opts toolopt.Options, b backing) provider.Step {
	args := []string{"--yes", "--type", "thin-pool", "--addtag", tagPool + want.Name, "--name", b.thin}
	if !opts.Has("--extents", "--size") {
		args = append(args, "--extents", "100%FREE")
	}
	if !opts.Has("--poolmetadatasize") {
		args = append(args, "--poolmetadatasize", kib(metadataKiB(want.Devices)))
	}
	if n := stripes(want.Devices); n > 1 && !opts.Has("--stripes", "--stripesize", "--mirrors") {
		args = append(args, "--stripes", strconv.Itoa(n), "--stripesize", "64k")
	}
	args = append(append(args, opts.Words()...), b.vg)
	return step(provider.EffectCreate, fmt.Sprintf("create thin pool %s", b.lv(b.thin)), command("lvcreate", args...))
}

// stripes is over how many devices the thin pool is spread: over all if they have
// about the same size, for else the larger ones would be lost in part.
func stripes(devices []provider.BlockDevice) int {
	lo, hi := int64(-1), int64(0)
	for _, d := range devices {
		if lo < 0 || d.SizeBytes < lo {
			lo = d.SizeBytes
		}
		hi = max(hi, d.SizeBytes)
	}
	if lo <= 0 || hi-lo > hi/100 {
		return 0
	}
	return len(devices)
}

// metadataKiB sizes the metadata of a thin pool at 0.2 % of the devices: twice of
// what a full pool with chunks of 64 KiB takes (64 bytes each), for snapshots.
// lvm reserves the same once more as a spare; 15.81 GiB is the kernel's limit.
func metadataKiB(devices []provider.BlockDevice) int64 {
	const minKiB, maxKiB, unitKiB = 8 << 10, 15 << 20, 4 << 10
	var total int64
	for _, d := range devices {
		total += d.SizeBytes / 1024
	}
	return roundUp(min(max(total/500, minKiB), maxKiB), unitKiB)
}

func checkPoolName(kind v1.ProviderKind, name string) error {
	b := poolNames(kind, name)
	why := badName(b.vg)
	if why == "" && b.thin != "" {
		why = badVolumeName(b.thin)
	}
	if why == "" {
		return nil
	}
	return apierror.New(v1.FailInvalidStoragePoolName, "pool_name %q cannot be used", name).
		Because("%s", why).Fix("Use letters, digits, _ and -, beginning with a letter.")
}

// poolArgs are the user's options for the tools that make a pool.
type poolArgs struct{ pv, vg, lv toolopt.Options }

// readArgs keeps the user's words from overriding lvm's own checks and from making
// something else than what was asked for.
func readArgs(want provider.DevicePool) (poolArgs, error) {
	var out poolArgs
	for _, a := range []struct {
		field string
		words []string
		tool  *toolopt.Grammar
		into  *toolopt.Options
	}{
		{"pv_create_arguments", want.Args.PV, toolopt.Pvcreate(), &out.pv},
		{"vg_create_arguments", want.Args.VG, toolopt.Vgcreate(), &out.vg},
		{"lv_create_arguments", want.Args.LV, toolopt.LvcreatePool(), &out.lv},
	} {
		var err error
		if *a.into, err = a.tool.ParseWords(a.words); err != nil {
			return out, badArgs(a.field, err.Error(), "Use only "+a.tool.Allowed()+
				"; give devices in device_paths, and clear one whose data is not needed with wipefs -a.")
		}
	}
	if want.Kind == v1.ProviderKindLvm && len(want.Args.LV) > 0 {
		return out, badArgs("lv_create_arguments", "a pool of kind LVM has no logical volume of its own",
			"Leave it out and set "+KeyCreateOptions+" or "+KeyCreateType+" on the storage pool.")
	}
	if len(want.Args.Zpool) > 0 {
		return out, badArgs("zpool_create_arguments", "the pool is not of kind ZFS", "Leave it out.")
	}
	return out, nil
}

func badArgs(field, cause, fix string) error {
	return apierror.New(v1.FailInvalidRequest, "field %s cannot be used", field).Because("%s", cause).Fix("%s", fix)
}
