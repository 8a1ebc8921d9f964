// Package switchover migrates a running cluster from LINSTOR's daemons to Holdfast's, and back. It runs on
// the controller host and reaches the nodes through a remote shell. It only stops and starts daemons; devices
// and DRBD keep running.
//
// Invariant: exactly one of the two databases is authoritative at any time, and the checkpoint records which.
// A stage is recorded before its first step and every step is idempotent, so after an interruption at any
// point both Switch and Revert lead to a working cluster. If a controller cannot take over, the previous
// controller is started again.
package switchover

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Cluster is the content of a database, with findings about the parts that the other product cannot
// represent.
type Cluster struct {
	World    *model.World
	Findings []adopt.Finding
}

// Databases converts between the databases of the two products.
type Databases interface {
	// ExportLinstor reads the LINSTOR database and saves the export. The LINSTOR controller must be stopped.
	ExportLinstor(context.Context) (Cluster, error)
	// ImportHoldfast imports the saved export as the Holdfast database. The controller will start in safe
	// mode.
	ImportHoldfast(context.Context) error
	// ExportHoldfast reads the Holdfast database and saves it in LINSTOR's format.
	ExportHoldfast(context.Context) (Cluster, error)
	// TryImportLinstor imports the file saved by ExportHoldfast into a scratch database.
	TryImportLinstor(context.Context) error
	// ImportLinstor imports the file saved by ExportHoldfast as the LINSTOR database.
	ImportLinstor(context.Context) error
}

// Switchover holds the settings of one migration command. Only one may run at a time.
type Switchover struct {
	// Run runs a command on this host; see hostio.Host.
	Run func(context.Context, hostio.Cmd) (hostio.Result, error)
	// SSH is the remote shell command with its options. A node's address and a script are appended.
	SSH []string
	// IsLocal reports whether an address belongs to this host.
	IsLocal func(address string) bool
	// ReadBinary returns the contents of a Holdfast binary. All binaries have the given Version.
	ReadBinary func(name string) ([]byte, error)
	Version    string
	// Confirm takes the running Holdfast controller out of safe mode. With ignoreUnreachable it does so even
	// if some nodes are unreachable.
	Confirm func(ctx context.Context, ignoreUnreachable bool) error
	// CheckHTTPSPort, if set, returns an error if the controller could not serve HTTPS. It would start anyway.
	CheckHTTPSPort func(context.Context) error
	Databases      Databases
	// Checkpoint is the path of the file that records the stage.
	Checkpoint string
	// Without names the nodes to skip for now.
	Without []string
	// Accept lists the IDs of the differences and findings that the administrator has accepted.
	Accept []string
	Out    io.Writer

	printed map[string]bool
}

// printOnce prints a line unless it was printed before. Revert inspects the cluster twice and would repeat
// its output.
func (s *Switchover) printOnce(format string, args ...any) {
	if s.printed == nil {
		s.printed = map[string]bool{}
	}
	if line := fmt.Sprintf(format, args...); !s.printed[line] {
		s.printed[line] = true
		fmt.Fprintln(s.Out, line)
	}
}

// printDecision prints something that the administrator must accept, and returns its ID. The ID depends only on
// the topic, so it is the same in the next run and accepts nothing else.
func (s *Switchover) printDecision(topic, text string) string {
	sum := sha256.Sum256([]byte(topic))
	id := hex.EncodeToString(sum[:4])
	s.printOnce("  [%s] %s", id, text)
	return id
}

// evaluate prints the findings and returns an error if they, or the differences on the nodes with the given IDs,
// prevent the migration.
func (s *Switchover) evaluate(findings []adopt.Finding, ids []string) error {
	for _, f := range findings {
		switch {
		case f.Blocking:
			s.printOnce("error: %s", f)
		case f.Remedy == "":
			s.printOnce("note: %s", f)
		default:
			ids = append(ids, s.printDecision(cmp.Or(f.Topic, f.String()), f.String()))
		}
	}
	if err := adopt.CheckBlocking(findings); err != nil {
		return err
	}
	for _, id := range s.Accept {
		if !slices.Contains(ids, id) {
			s.printOnce("note: --accept %q matches no difference", id)
		}
	}
	slices.Sort(ids)
	ids = slices.DeleteFunc(slices.Compact(ids), func(id string) bool { return slices.Contains(s.Accept, id) })
	if len(ids) == 0 {
		return nil
	}
	return apierror.New(v1.FailInvalidRequest, "The migration would change the cluster.").
		Because("differences above that need a decision: %d (%s)", len(ids), strings.Join(ids, ",")).
		Fix("Resolve each of them, or pass its ID to --accept if it is intended.")
}

// runSteps runs steps in order and stops at the first error.
func runSteps(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}
