package switchover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
)

// Stage is the progress of a migration. The label at the left names the authoritative database:
//
//	LINSTOR:   Linstor → Switching → Restoring → Linstor
//	                         ↓           ↑
//	Holdfast:           Confirming → Reverting
//	                         ↓         ↑   ↓
//	                         └───────→ Holdfast
//
// If the controller fails to start in Confirming or Restoring, the other database becomes authoritative again.
type Stage string

// The stages of a migration. The values are stored in the checkpoint file.
const (
	Linstor    Stage = "linstor"
	Switching  Stage = "switching"
	Confirming Stage = "agreeing"
	Holdfast   Stage = "holdfast"
	Reverting  Stage = "returning"
	Restoring  Stage = "restoring"
)

// Explain describes a stage and how to proceed from it. It returns "" for an unknown stage.
func (s Stage) Explain() string {
	const nextSteps = " Volumes remain available. Run 'holdfast adopt switch' to move to Holdfast, " +
		"or 'holdfast adopt revert' to return to LINSTOR."
	return map[Stage]string{
		Linstor: "LINSTOR manages the cluster, unless Holdfast was installed without this command. " +
			"'holdfast adopt shadow' compares the nodes, and 'holdfast adopt switch' migrates to Holdfast.",
		Switching: "The switch is incomplete. The LINSTOR database is authoritative, " +
			"and Holdfast has not changed any volume." + nextSteps,
		Confirming: "The switch is incomplete. The Holdfast database is authoritative, " +
			"and the controller may be in safe mode." + nextSteps,
		Holdfast: "Holdfast manages the cluster. " +
			"While LINSTOR's packages are installed, 'holdfast adopt revert' returns it to LINSTOR.",
		Reverting: "The revert is incomplete. The Holdfast database is authoritative, " +
			"so do not start LINSTOR manually." + nextSteps,
		Restoring: "The revert is incomplete. The LINSTOR database is authoritative, " +
			"but not all LINSTOR daemons have been started." + nextSteps,
	}[s]
}

type checkpoint struct {
	Stage Stage `json:"stage"`
	// Nodes lists the nodes that may be running a Holdfast satellite while the LINSTOR database is
	// authoritative.
	Nodes []node `json:"nodes,omitempty"`
}

// Stage returns the stage recorded in the checkpoint.
func (s *Switchover) Stage() (Stage, error) {
	c, err := s.readCheckpoint()
	return c.Stage, err
}

func (s *Switchover) readCheckpoint() (c checkpoint, err error) {
	data, err := os.ReadFile(s.Checkpoint)
	if errors.Is(err, fs.ErrNotExist) {
		return checkpoint{Stage: Linstor}, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	if err == nil && c.Stage.Explain() == "" {
		err = fmt.Errorf("field 'stage' is %q", c.Stage)
	}
	if err != nil {
		return c, apierror.New(v1.FailInvalidRequest,
			"Cannot determine which database is authoritative: %s cannot be read.", s.Checkpoint).Because("%v", err).
			Fix(`Run this command as root. If the file is damaged, replace its contents with {"stage":"holdfast"} if ` +
				`the Holdfast controller was the last to manage the nodes, or with {"stage":"switching"} otherwise.`)
	}
	return c, nil
}

// enter returns a step that records a stage in the checkpoint.
func (s *Switchover) enter(stage Stage, nodes ...node) func(context.Context) error {
	return func(context.Context) error {
		data, err := json.Marshal(checkpoint{Stage: stage, Nodes: nodes})
		if err == nil {
			err = atomicfile.Write(s.Checkpoint, data)
		}
		if err != nil {
			return fmt.Errorf("cannot write the checkpoint: %w", err)
		}
		return nil
	}
}
