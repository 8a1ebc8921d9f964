package lvm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// Plan creates the volume, or activates and grows it. It never shrinks a volume.
func (*Provider) Plan(
	pool provider.Pool, state provider.PoolState, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	b, err := parseBacking(pool)
	if err != nil {
		return nil, err
	}
	if err := validateVolume(pool, b, want); err != nil {
		return nil, err
	}
	size := roundUp(want.SizeKiB, state.Space.GranularityKiB)
	if have == nil {
		return planCreate(pool, b, state, want, size)
	}
	if takeOver, err := want.ShouldTakeOver(have); takeOver || err != nil {
		return takeOverSteps(b, want, have, takeOver), err
	}
	if err := checkOwnership(b, want, have); err != nil {
		return nil, err
	}
	if have.Notes[unwipedTag] != "" {
		return resumeWipe(b, want, have)
	}
	var steps []provider.Step
	if have.Path == "" {
		if pool.Props[link.KeyExternalLocking] != "" && state.Err != nil {
			return nil, state.Err
		}
		activate := activateStep(b, want)
		if state.Degraded != "" && have.Fault == "" && b.thinPool != "" {
			// LVM does not see that the RAID below a thin pool still has all data.
			argv := activate.Cmd.Argv
			activate.Cmd.Argv = slices.Insert(argv, len(argv)-1, "--activationmode", "partial")
		}
		steps = append(steps, activate)
	}
	if have.Notes[noteNoNode] != "" && have.Notes[noteSuspended] == "" {
		steps = append(steps, restoreNodeStep(b, want.Name))
	}
	if have.SizeKiB >= want.SizeKiB {
		return steps, nil
	}
	if err := checkNotSuspended(b, have); err != nil {
		return nil, err
	}
	grow, err := extendStep(pool, b, state, want, size, size-have.SizeKiB)
	if err != nil {
		return nil, err
	}
	return append(steps, grow), nil
}

func planCreate(
	pool provider.Pool, b backing, state provider.PoolState, want provider.Volume, sizeKiB int64,
) ([]provider.Step, error) {
	if state.Notes[noteInactive] != "" {
		// Once the pool is active, the next scan can determine its free space.
		return []provider.Step{newStep(provider.EffectAttach, "activate thin pool "+b.qualifiedName(b.thinPool),
			command("lvchange", "-qq", "--activate", "y", "--ignoreactivationskip", b.qualifiedName(b.thinPool)))}, nil
	}
	if state.Err != nil {
		return nil, state.Err
	}
	opts, err := createOptions(pool, want)
	if err != nil {
		return nil, err
	}
	args := []string{"--yes", "--addtag", uuidTagPrefix + want.UUID, "--name", want.Name}
	if b.thinPool != "" {
		args = append(args, "--virtualsize", formatKiB(sizeKiB), "--thinpool", b.thinPool)
		args = append(append(args, opts.Args()...), b.vg)
		return []provider.Step{newStep(provider.EffectCreate,
			fmt.Sprintf("create thin volume %s of %d KiB in %s", want.Name, sizeKiB, b.qualifiedName(b.thinPool)),
			command("lvcreate", args...))}, nil
	}
	if err := checkSpace(pool, b, state, want, sizeKiB); err != nil {
		return nil, err
	}
	layout, err := layoutArgs(pool, state, want, opts)
	if err != nil {
		return nil, err
	}
	// Stale signatures in the extents would otherwise appear as a file system or as DRBD metadata that was
	// never written to this volume.
	if !opts.Has("--wipesignatures", "--zero") {
		args = append(args, "--wipesignatures", "y", "--zero", "y")
	}
	args = append(args, layout...)
	var wipe []provider.Step
	if !prop.IsFalse(pool.Props[prop.KeyWipeNewVolumes]) {
		args, wipe = append(args, "--addtag", unwipedTag), wipeSteps(b, want)
	}
	args = append(append(args, "--size", formatKiB(sizeKiB)), opts.Args()...)
	args = append(append(args, b.vg), strings.Fields(state.Notes[notePVs])...)
	create := newStep(provider.EffectCreate,
		fmt.Sprintf("create volume %s of %d KiB in %s", want.Name, sizeKiB, b.vg), command("lvcreate", args...))
	return append([]provider.Step{create}, wipe...), nil
}

// layoutArgs returns the arguments of lvcreate for the layout of a thick volume, unless the user's options have them.
func layoutArgs(
	pool provider.Pool, state provider.PoolState, want provider.Volume, opts toolopt.Options,
) ([]string, error) {
	typ, err := createType(pool, want)
	r := raidOf([]string{state.Notes[noteRAID]})
	switch {
	case err != nil:
		return nil, err
	case r.isSet() && (typ != "" || opts.Has("--type", "--mirrors", "--stripes", "--stripesize")):
		return nil, invalidPropertyError(KeyCreateType+" or "+KeyCreateOptions,
			"the pool is a RAID, which determines the layout of its volumes", "Remove the layout from the property.")
	case r.isSet():
		return r.createArgs(), nil
	case typ != "" && !opts.Has("--type"):
		return []string{"--type", typ}, nil
	}
	return nil, nil
}

func activateStep(b backing, want provider.Volume) provider.Step {
	return newStep(provider.EffectAttach, fmt.Sprintf("activate volume %s", b.qualifiedName(want.Name)),
		command("lvchange", "-qq", "--activate", "y", "--ignoreactivationskip", "--select", selectByUUID(want.UUID),
			b.qualifiedName(want.Name)))
}

func extendStep(
	pool provider.Pool, b backing, state provider.PoolState, want provider.Volume, sizeKiB, moreKiB int64,
) (provider.Step, error) {
	if state.Err != nil {
		return provider.Step{}, state.Err
	}
	args := []string{"-qq", "--size", formatKiB(sizeKiB), b.qualifiedName(want.Name)}
	if b.thinPool == "" {
		if err := checkSpace(pool, b, state, want, moreKiB); err != nil {
			return provider.Step{}, err
		}
		if pool.Props[KeyPVSelection] != "" {
			args = append(args, strings.Fields(state.Notes[notePVs])...)
		}
	}
	// Unlike lvresize, lvextend rejects a size below the current size.
	return newStep(provider.EffectModify, fmt.Sprintf("grow volume %s to %d KiB", b.qualifiedName(want.Name), sizeKiB),
		command("lvextend", args...)), nil
}

func checkSpace(pool provider.Pool, b backing, state provider.PoolState, want provider.Volume, needKiB int64) error {
	if needKiB <= state.Space.FreeKiB {
		return nil
	}
	return apierror.New(v1.FailNotEnoughFreeSpace, "storage pool %s does not have enough space for volume %s",
		pool.Name, want.Name).
		Because("volume group %s has %d KiB free, but %d KiB are needed", b.vg, state.Space.FreeKiB, needKiB).
		Fix("Add a physical volume with vgextend, delete volumes from this pool, or use another pool.").
		Ref("StorPool", pool.Name).
		Wrap(&provider.ShortageError{Pool: pool.Name, MissingKiB: needKiB - state.Space.FreeKiB})
}

// checkNotSuspended rejects changing a volume whose I/O is suspended, because LVM would resume it in the
// middle of a snapshot.
func checkNotSuspended(b backing, have *provider.ObservedDevice) error {
	if have.Notes[noteSuspended] == "" {
		return nil
	}
	return apierror.New(v1.FailResourceBusy, "cannot change logical volume %s now", b.qualifiedName(have.Name)).
		Because("its I/O is suspended").
		Fix("If no snapshot is being taken, run dmsetup resume /dev/%s.", b.qualifiedName(have.Name))
}

// checkOwnership returns an error if have is not the desired volume.
func checkOwnership(b backing, want provider.Volume, have *provider.ObservedDevice) error {
	if have.UUID != "" && have.UUID == want.UUID && have.Name == want.Name {
		return nil
	}
	cause := have.Notes[noteForeign]
	if have.UUID != "" {
		cause = fmt.Sprintf("its UUID tag is %s instead of %s", have.UUID, want.UUID)
	}
	return apierror.New(v1.FailUUIDVolume, "logical volume %s is not the volume that Holdfast created",
		b.qualifiedName(have.Name)).
		Because("%s", cause).
		Fix("Rename it with lvrename, or use another resource name. Remove %s only if its data is not needed.",
			b.qualifiedName(have.Name))
}

// selectByUUID returns a --select expression for the volume's ownership tag, so that LVM checks the tag again
// when it runs the command.
func selectByUUID(uuid string) string { return `lv_tags={"` + uuidTagPrefix + uuid + `"}` }

func formatKiB(n int64) string { return fmt.Sprintf("%dk", n) }
