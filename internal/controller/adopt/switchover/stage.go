package switchover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
)

// Stage is how far a cluster has come.
//
//	LINSTOR's database counts:   Linstor → Switching → Restoring → Linstor
//	                                           ↓           ↑
//	Holdfast's database counts:            Agreeing →  Returning
//	                                           ↓         ↑ ↓
//	                                           └───→  Holdfast
type Stage string

// The stages.
const (
	Linstor   Stage = "linstor"
	Switching Stage = "switching"
	Agreeing  Stage = "agreeing"
	Holdfast  Stage = "holdfast"
	Returning Stage = "returning"
	Restoring Stage = "restoring"
)

// Explain says what a stage means and how to go on; nothing for an unknown stage.
func (s Stage) Explain() string {
	const either = " Volumes go on. 'holdfast adopt switch' leads to Holdfast, 'holdfast adopt revert' to LINSTOR."
	return map[Stage]string{
		Linstor:   "The cluster is with LINSTOR, unless it was moved by hand. 'holdfast adopt shadow' compares, 'holdfast adopt switch' hands it to Holdfast.",
		Switching: "The switch is unfinished; LINSTOR's database counts, and Holdfast has changed no volume." + either,
		Agreeing:  "The switch is unfinished; Holdfast's database counts, and its orders may be held back." + either,
		Holdfast:  "Holdfast manages the cluster. 'holdfast adopt revert' hands it to LINSTOR.",
		Returning: "The way back is unfinished; Holdfast's database counts, so do not start LINSTOR by hand." + either,
		Restoring: "The way back is unfinished; LINSTOR's database counts, and not all of its daemons were started." + either,
	}[s]
}

type checkpoint struct {
	Stage Stage `json:"stage"`
	// Nodes may run Holdfast's satellite while LINSTOR's database counts.
	Nodes []node `json:"nodes,omitempty"`
}

// Stage reads the checkpoint.
func (s *Switchover) Stage() (Stage, error) {
	c, err := s.read()
	return c.Stage, err
}

func (s *Switchover) read() (c checkpoint, err error) {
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
		return c, apierror.New(v1.FailInvalidRequest, "It is not known whose database counts: %s cannot be read.", s.Checkpoint).Because("%v", err).
			Fix(`Run this as root. If the file is damaged, write {"stage":"holdfast"} into it if Holdfast's controller has given orders last, else {"stage":"switching"}.`)
	}
	return c, nil
}

// enter is the step that stores a stage.
func (s *Switchover) enter(stage Stage, nodes ...node) func(context.Context) error {
	return func(context.Context) error {
		data, err := json.Marshal(checkpoint{Stage: stage, Nodes: nodes})
		if err == nil {
			err = atomicfile.Write(s.Checkpoint, data)
		}
		if err != nil {
			return fmt.Errorf("write the checkpoint: %w", err)
		}
		return nil
	}
}
