package spdk

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// changeTimeout is how long the target may take to complete a change.
const changeTimeout = 5 * time.Minute

// Plan creates or grows the volume and exports it. It also restores the export after a restart of SPDK, which
// does not persist exports.
func (Provider) Plan(
	pool provider.Pool, state provider.PoolState, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	found, err := checkOwnership(want, have)
	if err := cmp.Or(state.Err, err); err != nil {
		return nil, err
	}
	if need := want.SizeKiB - found.KiB; need > state.Space.FreeKiB {
		return nil, apierror.New(v1.FailNotEnoughFreeSpace, "Storage pool %s does not have enough space for volume %s.",
			pool.Name, want.Name).
			Because("%d KiB are free, but %d KiB are needed", state.Space.FreeKiB, need).
			Fix("Delete volumes from this pool, or use another pool.")
	}
	var steps []provider.Step
	switch mib := strconv.FormatInt((want.SizeKiB+1023)>>10, 10); {
	case have == nil:
		steps = append(steps, newStep(pool, want, provider.EffectCreate, "create", "--mib", mib))
	case found.KiB < want.SizeKiB:
		steps = append(steps, newStep(pool, want, provider.EffectModify, "grow", "--mib", mib))
	}
	switch x := want.Export; {
	case x == nil && found.NQN != "":
		steps = append(steps, newStep(pool, want, provider.EffectDetach, "unexport"))
	case x != nil && !found.isExportedAs(x):
		steps = append(steps, newStep(pool, want, provider.EffectAttach, "export", exportArgs(x)...))
	}
	return steps, nil
}

func (v volume) isExportedAs(x *provider.Export) bool {
	hasHosts := v.AnyHost != x.Restrict && (v.AnyHost || slices.Equal(v.Hosts, x.AdmittedHosts()))
	return hasHosts && slices.Contains(v.Listeners, fmt.Sprintf("%s %s %d", x.Transport, x.Address, x.Port))
}

func exportArgs(x *provider.Export) []string {
	args := []string{"--nqn", x.Subsystem, "--serial", x.Serial(), "--nsid", strconv.Itoa(x.NSID()), "--uuid", x.UUID(),
		"--transport", x.Transport, "--address", x.Address, "--port", strconv.Itoa(x.Port)}
	if !x.Restrict {
		return append(args, "--any-host")
	}
	for _, name := range x.AdmittedHosts() {
		args = append(args, "--host", name)
	}
	return args
}

// PlanDelete unexports the volume and deletes it.
func (Provider) PlanDelete(
	pool provider.Pool, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	if _, err := checkOwnership(want, have); err != nil || have == nil {
		return nil, err
	}
	if have.Open {
		return nil, apierror.New(v1.FailInUse, "Cannot delete volume %s.", have.Path).
			Because("another SPDK component has claimed it").Fix("Remove that subsystem or device first.")
	}
	remove := newStep(pool, want, provider.EffectDestroy, "delete")
	remove.Destructive = true
	return []provider.Step{newStep(pool, want, provider.EffectDetach, "unexport"), remove}, nil
}

func newStep(pool provider.Pool, want provider.Volume, e provider.Effect, verb string, args ...string) provider.Step {
	name := want.Name[:min(len(want.Name), maxNamePrefixLength)] + "@" + want.UUID
	c := command(pool, verb, append([]string{"--name", name}, args...)...)
	c.Timeout = changeTimeout
	return provider.Step{Cmd: &c, Why: verb + " volume " + want.Name, Effect: e}
}

// checkOwnership returns the scanned state of the desired volume, or an error if a foreign volume has its
// name.
func checkOwnership(want provider.Volume, have *provider.ObservedDevice) (volume, error) {
	if have == nil {
		return volume{}, nil
	}
	if found, ok := have.Private.(volume); ok && have.UUID != "" && have.UUID == want.UUID {
		return found, nil
	}
	return volume{}, apierror.New(v1.FailUUIDVolume, "Volume %s was not created by Holdfast.", have.Path).
		Because("its name does not end with the UUID %s", want.UUID).
		Fix("Rename it with bdev_lvol_rename, or use a different resource name.")
}
