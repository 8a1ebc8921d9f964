package ebs

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Notes of volumes: their identity at the service, and another instance that has them.
const (
	noteID        = "id"
	noteElsewhere = "elsewhere"
	// noteBorrowed marks a volume that an EBS target makes, grows and deletes.
	noteBorrowed = "borrowed"
)

// patience is how long the service may take for a change.
const patience = 5 * time.Minute

// Plan makes the volume, attaches it, or makes it larger.
func (Provider) Plan(pool provider.Pool, state provider.PoolState, want provider.Volume, have *provider.Observed) ([]provider.Step, error) {
	if state.Err != nil {
		return nil, state.Err
	}
	if gib(want.SizeKiB) > maxGiB {
		return nil, apierror.New(v1.FailInvalidVolumeSize, "Volume %s is too large.", want.Name).
			Because("it needs %d GiB, and the service makes volumes of %d GiB at most", gib(want.SizeKiB), maxGiB).Fix("Use several volumes.")
	}
	if have == nil {
		return []provider.Step{step(pool, want, provider.EffectCreate, "make and attach a volume of "+strconv.FormatInt(gib(want.SizeKiB), 10)+" GiB", "create", options(pool, want)...)}, nil
	}
	if takes, err := want.ShouldTakeOver(have); takes || err != nil {
		if err != nil {
			return nil, err
		}
		return []provider.Step{step(pool, want, provider.EffectModify, "take volume "+have.Notes[noteID]+" over from LINSTOR", "mark")}, nil
	}
	if err := owned(want, have); err != nil {
		return nil, err
	}
	var steps []provider.Step
	if have.Path == "" {
		if err := free(have); err != nil {
			return nil, err
		}
		steps = append(steps, step(pool, want, provider.EffectAttach, "attach volume "+have.Notes[noteID], "attach"))
	}
	if have.SizeKiB < want.SizeKiB && have.Notes[noteBorrowed] == "" {
		size := strconv.FormatInt(gib(want.SizeKiB), 10)
		steps = append(steps, step(pool, want, provider.EffectModify, "grow volume "+have.Notes[noteID]+" to "+size+" GiB", "grow", "--gib", size))
	}
	return steps, nil
}

// PlanDelete detaches the volume and deletes it.
func (Provider) PlanDelete(pool provider.Pool, want provider.Volume, have *provider.Observed) ([]provider.Step, error) {
	if have == nil || have.Notes[noteBorrowed] != "" && have.Path == "" {
		return nil, nil
	}
	if err := cmp.Or(free(have), owned(want, have)); err != nil {
		return nil, err
	}
	if have.Open {
		return nil, apierror.New(v1.FailInUse, "Volume %s cannot be deleted.", have.Notes[noteID]).Because("something on the node uses %s", have.Path).
			Fix("Find the user with lsblk %s and end it.", have.Path)
	}
	if have.Notes[noteBorrowed] != "" {
		return []provider.Step{step(pool, want, provider.EffectDetach, "detach volume "+have.Notes[noteID], "detach")}, nil
	}
	remove := step(pool, want, provider.EffectDestroy, "delete volume "+have.Notes[noteID], "delete")
	remove.Destructive = true
	return []provider.Step{remove}, nil
}

func step(pool provider.Pool, want provider.Volume, e provider.Effect, why, verb string, args ...string) provider.Step {
	c := command(pool, verb, append([]string{"--name", want.Name, "--uuid", want.UUID}, args...)...)
	c.Patience = patience
	return provider.Step{Cmd: &c, Why: why, Effect: e}
}

// free refuses a volume that a different instance has attached.
func free(have *provider.Observed) error {
	if at := have.Notes[noteElsewhere]; at != "" {
		return apierror.New(v1.FailInUse, "Volume %s cannot be used here.", have.Notes[noteID]).Because("it is attached to the instance %s", at).
			Fix("Detach it there if nothing needs it any more.")
	}
	return nil
}

// owned refuses a volume that is not the wanted one.
func owned(want provider.Volume, have *provider.Observed) error {
	if have.UUID != "" && have.UUID == want.UUID {
		return nil
	}
	cause := "it bears no mark of Holdfast's"
	if have.UUID != "" {
		cause = fmt.Sprintf("its identity is %s, wanted is %s", have.UUID, want.UUID)
	}
	return apierror.New(v1.FailUUIDVolume, "The volume %s is not the one that Holdfast has made as %s.", have.Notes[noteID], have.Name).
		Because("%s", cause).Fix("Remove its tag LinstorID at the service, or use another resource name.")
}

// Explain knows why the service refuses to change a volume.
func (Provider) Explain(_ hostio.Cmd, r hostio.Result) error {
	if !strings.Contains(string(r.Stderr), "VolumeModificationRateExceeded") {
		return nil
	}
	return apierror.New(v1.FailEBSCooldown, "The volume cannot grow yet.").Because("the service changes a volume once in six hours").
		Fix("Wait; it is tried again by itself.")
}
