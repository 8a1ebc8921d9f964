// Package switchover hands a running cluster from LINSTOR's daemons to Holdfast's, and back. It
// runs on the controller's host and reaches the nodes by a remote shell. It stops and starts
// daemons only: devices and DRBD go on.
//
// Invariant: exactly one of the two databases counts at any time, and the checkpoint says which. A
// stage is stored before its first step, and every step can be repeated, so that after an
// interruption at any point both Switch and Back lead to a working cluster.
package switchover

import (
	"context"
	"fmt"
	"io"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Cluster is the content of a database, with what the other product cannot take of it.
type Cluster struct {
	World    *model.World
	Findings []adopt.Finding
}

// Databases converts between the databases of the two products.
type Databases interface {
	// ExportLinstor reads the database of LINSTOR, whose controller is stopped, and keeps the export.
	ExportLinstor(context.Context) (Cluster, error)
	// ImportHoldfast makes the kept export Holdfast's database, with orders to nodes held back.
	ImportHoldfast(context.Context) error
	// ExportHoldfast reads Holdfast's database, and keeps it in LINSTOR's format.
	ExportHoldfast(context.Context) (Cluster, error)
	// ImportLinstor makes what ExportHoldfast has kept LINSTOR's database.
	ImportLinstor(context.Context) error
}

// Switchover is one invocation of a stage. Only one may run at a time.
type Switchover struct {
	// Run runs a command on this host; see run.Host.
	Run func(context.Context, hostio.Cmd) (hostio.Result, error)
	// SSH is the remote shell with its options; it gets a node's address and a script.
	SSH []string
	// Local tells whether an address is this host's.
	Local func(address string) bool
	// Program gives the content of one of Holdfast's programs, which all have the given Version.
	Program func(name string) ([]byte, error)
	Version string
	// Agree lets Holdfast's running controller give orders; with unseen also if nodes do not answer.
	Agree     func(ctx context.Context, unseen bool) error
	Databases Databases
	// Checkpoint is the file that has the stage.
	Checkpoint string
	// Without names nodes that are left as they are for now.
	Without []string
	// Accept goes on in spite of differences, and of findings that ask for something to be done.
	Accept bool
	Out    io.Writer

	said map[string]bool
}

// say prints a line once: the way back looks at the cluster twice.
func (s *Switchover) say(format string, args ...any) {
	if s.said == nil {
		s.said = map[string]bool{}
	}
	if line := fmt.Sprintf(format, args...); !s.said[line] {
		s.said[line] = true
		fmt.Fprintln(s.Out, line)
	}
}

// judge prints findings, and refuses where they or the differences on the nodes stand in the way.
func (s *Switchover) judge(findings []adopt.Finding, differences int) error {
	for _, f := range findings {
		s.say("note: %s", f)
		if f.Do != "" {
			differences++
		}
	}
	if err := adopt.Blocked(findings); err != nil {
		return err
	}
	if differences == 0 || s.Accept {
		return nil
	}
	return apierror.New(v1.FailInvalidRequest, "The cluster would not go on exactly as it is.").
		Because("differences and notes above that need a decision: %d", differences).
		Fix("Mend them; or repeat the command with --accept if each of them is what you want.")
}

// steps takes steps in their order, up to the first error.
func steps(ctx context.Context, all ...func(context.Context) error) error {
	for _, step := range all {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}
