package zfs

import (
	"fmt"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Plan creates or grows the volume, and undoes PlanStop. It never shrinks a volume.
func (*Provider) Plan(
	pool provider.Pool, state provider.PoolState, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	if err := checkBacking(pool); err != nil {
		return nil, err
	}
	if err := validateVolume(pool, want); err != nil {
		return nil, err
	}
	if have == nil {
		return planCreate(pool, state, want)
	}
	if takeOver, err := want.ShouldTakeOver(have); takeOver || err != nil {
		return takeOverSteps(pool, want, takeOver), err
	}
	if err := checkOwnership(pool, want, have); err != nil {
		return nil, err
	}
	if have.Notes[noteLocked] != "" {
		return nil, apierror.New(v1.FailStoragePoolConfigurationError, "ZFS volume %s has no device",
			datasetName(pool, want)).
			Because("its encryption key is not loaded").
			Fix("Run zfs load-key -r %s.", pool.Backing).Ref("StorPool", pool.Name)
	}
	if have.Notes[noteStopped] != "" {
		return planResume(pool, want, have), nil
	}
	if have.SizeKiB >= want.SizeKiB {
		return nil, nil
	}
	if state.Err != nil {
		return nil, state.Err
	}
	block, err := strconv.ParseInt(have.Notes[noteBlockSize], 10, 64)
	if err != nil || block <= 0 {
		block = defaultBlockBytes
	}
	size := roundUp(want.SizeKiB<<10, block)
	if err := checkSpace(pool, state, want,
		(footprintBytes(size, block)-footprintBytes(have.SizeKiB<<10, block))>>10); err != nil {
		return nil, err
	}
	return []provider.Step{newStep(provider.EffectModify, fmt.Sprintf("grow volume %s to %d KiB",
		datasetName(pool, want), size>>10),
		"zfs", "set", fmt.Sprintf("volsize=%d", size), datasetName(pool, want))}, nil
}

// planCreate returns the steps that create a volume. props are additional user properties in the form
// key=value.
func planCreate(
	pool provider.Pool, state provider.PoolState, want provider.Volume, props ...string,
) ([]provider.Step, error) {
	if state.Err != nil {
		return nil, state.Err
	}
	opts, err := createOptions(pool.Props, want.Props)
	if err != nil {
		return nil, err
	}
	block, err := blockSize(pool.Props, want.Props)
	if err != nil {
		return nil, err
	}
	size := roundUp(roundUp(want.SizeKiB, state.Space.GranularityKiB)<<10, block)
	if err := checkSpace(pool, state, want, footprintBytes(size, block)>>10); err != nil {
		return nil, err
	}
	args := []string{"zfs", "create", "-o", propUUID + "=" + want.UUID}
	for _, p := range props {
		args = append(args, "-o", p)
	}
	noun := "volume"
	if pool.Kind == v1.ProviderKindZfsThin {
		args, noun = append(args, "-s"), "thin volume"
	}
	args = append(append(args, opts.Args()...), "-V", strconv.FormatInt(size, 10), datasetName(pool, want))
	createStep := newStep(provider.EffectCreate, fmt.Sprintf("create %s %s of %d KiB",
		noun, datasetName(pool, want), size>>10), args...)
	// zfs exits before udev has created the device link, which the next layer opens.
	waitStep := udevSettleStep(provider.EffectCreate, fmt.Sprintf("wait for the device of %s", datasetName(pool, want)),
		"--exit-if-exists=/dev/zvol/"+datasetName(pool, want))
	return []provider.Step{createStep, waitStep}, nil
}

// udevSettleStep returns a step that waits for udev. A timeout of udevadm is not an error, because the next
// step finds out whether there was anything to wait for.
func udevSettleStep(effect provider.Effect, why string, args ...string) provider.Step {
	s := newStep(effect, why, append([]string{"udevadm", "settle", "--timeout=30"}, args...)...)
	s.OKExitCodes = []int{1}
	return s
}

// footprintBytes returns the number of bytes that a thick volume of the given size occupies. ZFS adds two
// copies of the indirect blocks, which have 1024 entries and up to 128 KiB each. RAIDZ may need more, in
// which case zfs itself rejects the request.
func footprintBytes(size, block int64) int64 {
	const entries, levels, indexBytes, copies = 1024, 7, 128 << 10, 2
	index := int64(levels)
	for n := (size + block - 1) / block; n > 1; {
		n = (n + entries - 1) / entries
		index += n
	}
	return size + index*indexBytes*copies
}

// checkSpace rejects a volume that does not fit in the dataset before zfs does, so that the error can include
// the sizes.
func checkSpace(pool provider.Pool, state provider.PoolState, want provider.Volume, needKiB int64) error {
	if pool.Kind == v1.ProviderKindZfsThin || needKiB <= state.Space.FreeKiB {
		return nil
	}
	return apierror.New(v1.FailNotEnoughFreeSpace, "storage pool %s does not have enough space for volume %s",
		pool.Name, want.Name).
		Because("dataset %s has %d KiB available, but %d KiB are needed", pool.Backing, state.Space.FreeKiB, needKiB).
		Fix("Add disks with zpool add, delete volumes or snapshots from this pool, or use another pool.").
		Ref("StorPool", pool.Name).
		Wrap(&provider.ShortageError{Pool: pool.Name, MissingKiB: needKiB - state.Space.FreeKiB})
}

// PlanDelete destroys the zvol, but never the snapshots and clones that depend on it, because they hold user
// data. For a zvol with dependents, the deletion is deferred or fails; see KeyDeleteStrategy.
func (*Provider) PlanDelete(
	pool provider.Pool, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	if err := checkBacking(pool); err != nil {
		return nil, err
	}
	if have == nil {
		return nil, nil
	}
	if err := validateVolume(pool, provider.Volume{Name: want.Name, UUID: want.UUID, SizeKiB: 1}); err != nil {
		return nil, err
	}
	if err := checkOwnership(pool, want, have); err != nil {
		return nil, err
	}
	name := datasetName(pool, want)
	if have.Notes[noteDependents] != "" {
		return deferDeletion(pool, want, have)
	}
	// udev probes a device after it is created or written, and zfs reports the device as busy until then.
	waitStep := udevSettleStep(provider.EffectDetach, fmt.Sprintf("wait for udev to release %s", name))
	s := newStep(provider.EffectDestroy, fmt.Sprintf("remove volume %s", name), "zfs", "destroy", name)
	s.Destructive = true
	return []provider.Step{waitStep, s}, nil
}

// checkOwnership returns an error if have is not the desired volume.
func checkOwnership(pool provider.Pool, want provider.Volume, have *provider.ObservedDevice) error {
	nameMatches := have.Name == want.Name || have.Notes[noteFormerName] == want.Name
	if have.UUID != "" && have.UUID == want.UUID && nameMatches {
		return nil
	}
	cause := have.Notes[noteForeign]
	if have.UUID != "" {
		cause = fmt.Sprintf("its UUID property is %s instead of %s", have.UUID, want.UUID)
	}
	name := pool.Backing + "/" + have.Name
	return apierror.New(v1.FailUUIDVolume, "ZFS dataset %s is not the volume that Holdfast created", name).
		Because("%s", cause).
		Fix("Rename it with zfs rename, or use another resource name. Destroy %s only if its data is not needed.", name)
}

func datasetName(pool provider.Pool, want provider.Volume) string {
	return pool.Backing + "/" + want.Name
}

func newStep(effect provider.Effect, why string, argv ...string) provider.Step {
	c := hostio.Command(argv...)
	return provider.Step{Cmd: &c, Why: why, Effect: effect}
}

func roundUp(n, unit int64) int64 {
	if unit <= 1 {
		return n
	}
	if rest := n % unit; rest != 0 {
		return n - rest + unit
	}
	return n
}
