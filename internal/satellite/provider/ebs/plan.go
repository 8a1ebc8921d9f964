package ebs

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Keys of ObservedDevice.Notes: the EBS volume ID, and the ID of another instance to which the volume is
// attached.
const (
	noteID            = "id"
	noteOtherInstance = "elsewhere"
	// noteOwnedByTarget is set for a volume that an EBS target creates, grows and deletes.
	noteOwnedByTarget = "borrowed"
)

// changeTimeout is how long EC2 may take to complete a change.
const changeTimeout = 5 * time.Minute

// Plan creates, attaches or grows the volume.
func (Provider) Plan(
	pool provider.Pool, state provider.PoolState, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	if state.Err != nil {
		return nil, state.Err
	}
	if roundUpToGiB(want.SizeKiB) > maxGiB {
		return nil, apierror.New(v1.FailInvalidVolumeSize, "Volume %s is too large.", want.Name).
			Because("it needs %d GiB, but EBS volumes are limited to %d GiB", roundUpToGiB(want.SizeKiB), maxGiB).
			Fix("Use several volumes.")
	}
	if have == nil {
		return []provider.Step{
			newStep(pool, want, provider.EffectCreate, "create and attach a volume of "+
				strconv.FormatInt(roundUpToGiB(want.SizeKiB), 10)+" GiB", "create", createArgs(pool, want)...),
		}, nil
	}
	if takeOver, err := want.ShouldTakeOver(have); takeOver || err != nil {
		if err != nil {
			return nil, err
		}
		return []provider.Step{
			newStep(pool, want, provider.EffectModify, "take over volume "+have.Notes[noteID]+" from LINSTOR", "mark"),
		}, nil
	}
	if err := checkOwnership(want, have); err != nil {
		return nil, err
	}
	var steps []provider.Step
	if have.Path == "" {
		if err := checkNotAttachedElsewhere(have); err != nil {
			return nil, err
		}
		steps = append(steps, newStep(pool, want, provider.EffectAttach, "attach volume "+have.Notes[noteID], "attach"))
	}
	if have.SizeKiB < want.SizeKiB && have.Notes[noteOwnedByTarget] == "" {
		size := strconv.FormatInt(roundUpToGiB(want.SizeKiB), 10)
		steps = append(steps, newStep(pool, want, provider.EffectModify,
			"grow volume "+have.Notes[noteID]+" to "+size+" GiB", "grow", "--gib", size))
	}
	return steps, nil
}

// PlanDelete detaches the volume and deletes it.
func (Provider) PlanDelete(
	pool provider.Pool, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	if have == nil || (have.Notes[noteOwnedByTarget] != "" && have.Path == "") {
		return nil, nil
	}
	if err := cmp.Or(checkNotAttachedElsewhere(have), checkOwnership(want, have)); err != nil {
		return nil, err
	}
	if have.Open {
		return nil, apierror.New(v1.FailInUse, "Cannot delete volume %s.", have.Notes[noteID]).
			Because("%s is in use on the node", have.Path).
			Fix("Run lsblk %s to find out what is using it, and stop that.", have.Path)
	}
	if have.Notes[noteOwnedByTarget] != "" {
		return []provider.Step{
			newStep(pool, want, provider.EffectDetach, "detach volume "+have.Notes[noteID], "detach"),
		}, nil
	}
	remove := newStep(pool, want, provider.EffectDestroy, "delete volume "+have.Notes[noteID], "delete")
	remove.Destructive = true
	return []provider.Step{remove}, nil
}

func newStep(
	pool provider.Pool, want provider.Volume, e provider.Effect, why, verb string, args ...string,
) provider.Step {
	c := command(pool, verb, append([]string{"--name", want.Name, "--uuid", want.UUID}, args...)...)
	c.Timeout = changeTimeout
	return provider.Step{Cmd: &c, Why: why, Effect: e}
}

// checkNotAttachedElsewhere rejects a volume that is attached to another instance.
func checkNotAttachedElsewhere(have *provider.ObservedDevice) error {
	if at := have.Notes[noteOtherInstance]; at != "" {
		return apierror.New(v1.FailInUse, "Cannot use volume %s on this node.", have.Notes[noteID]).
			Because("it is attached to instance %s", at).
			Fix("If it is no longer needed there, detach it from that instance.")
	}
	return nil
}

// checkOwnership returns an error if have is not the desired volume.
func checkOwnership(want provider.Volume, have *provider.ObservedDevice) error {
	if have.UUID != "" && have.UUID == want.UUID {
		return nil
	}
	cause := "it has no Holdfast ownership tag"
	if have.UUID != "" {
		cause = fmt.Sprintf("its UUID tag is %s instead of %s", have.UUID, want.UUID)
	}
	return apierror.New(v1.FailUUIDVolume, "Volume %s is not the volume that Holdfast created as %s.",
		have.Notes[noteID], have.Name).
		Because("%s", cause).Fix("Remove its LinstorID tag in EC2, or use another resource name.")
}

// Explain recognizes the error that EC2 returns if a volume is modified too often.
func (Provider) Explain(_ hostio.Cmd, r hostio.Result) error {
	if !strings.Contains(string(r.Stderr), "VolumeModificationRateExceeded") {
		return nil
	}
	return apierror.New(v1.FailEBSCooldown, "The volume cannot grow yet.").
		Because("EBS allows only one modification of a volume every six hours").
		Fix("Wait. The resize is retried automatically.")
}
