// Package bootstrap implements 'holdfast cluster init': it installs a cluster on empty hosts over a remote
// shell, or on this host alone, and verifies it with a test volume.
//
// Invariants: nothing is changed until all hosts have passed the checks and the user has confirmed the plan.
// Only a local installation that formats no disk needs no confirmation.
// Every step is idempotent and no progress is recorded, so running the command again resumes it. The first
// change on a host is its marker file, which distinguishes an interrupted installation from another cluster.
package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/controller/remoteshell"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	resourceGroup = "replicated"
	// maxGroupReplicas is the number of replicas in the resource group, if there are enough nodes.
	maxGroupReplicas = 3
	// filePoolDir holds the volumes of a host without a device.
	filePoolDir = "/var/lib/holdfast-pool"
	// awaitTimeout limits each wait for the cluster to reach a state.
	awaitTimeout = 3 * time.Minute
)

// Installer holds the settings of one installation.
type Installer struct {
	Options
	Shell remoteshell.Shell
	// Release is the directory with the release files of the given Version, such as "1.2.3".
	Release fs.FS
	Version string
	// BinDir is searched first for the daemons of a local installation.
	BinDir string
	// Confirm is called after the plan has been printed. If it returns an error, nothing is changed.
	Confirm func() error
	Out     io.Writer

	release *release
	// hosts starts with the controllers. All API requests go to the first.
	hosts []*host
	api   *client.Client
	// id identifies the cluster in the hosts' marker files.
	id string
	// withoutDRBD means that the resource group creates volumes that cannot be replicated.
	withoutDRBD bool
}

type step struct {
	title string
	run   func(context.Context) error
}

// Run checks the hosts, prints the plan and, unless DryRun is set, carries it out.
func (in *Installer) Run(ctx context.Context) (err error) {
	if in.hosts, err = in.parseHosts(); err != nil {
		return err
	}
	if in.api, err = client.New(client.Config{Transport: &relayTransport{installer: in}}); err != nil {
		return err
	}
	if !in.Local {
		fmt.Fprintln(in.Out, "Checking the hosts.")
	} else if err := in.checkRoot(ctx); err != nil {
		return err
	}
	if err := in.preflight(ctx); err != nil {
		return err
	}
	in.printPlan()
	if in.DryRun {
		fmt.Fprintln(in.Out, "This was a dry run. Nothing was changed.")
		return nil
	}
	if h := in.first(); !in.Local || (len(h.devices) > 0 && !h.report.PoolExists) {
		if err := in.Confirm(); err != nil {
			return err
		}
	}
	steps := in.steps()
	for i, s := range steps {
		fmt.Fprintf(in.Out, "[%d/%d] %s\n", i+1, len(steps), s.title)
		if err := s.run(ctx); err != nil {
			return in.stepError(s, err)
		}
	}
	in.printNextSteps()
	return nil
}

func (in *Installer) stepError(s step, err error) error {
	failure := apierror.New(v1.FailUnknownError, "%s failed.", s.title).Because("%s", describe(err))
	// Without systemd, the command also runs at boot, where this failure must not read like an outage.
	if s.title == verifyLocalTitle && in.first().report.Cluster != "" {
		return failure.Fix("Only the test volume has failed. The controller and the satellite are running, and " +
			"existing volumes are mounted as usual. 'holdfast status' shows problems such as a full pool.")
	}
	return failure.Fix("Fix the problem and run the same command again to resume. %s on a host shows its logs.",
		in.first().logCommand())
}

func (in *Installer) steps() []step {
	if in.Local {
		return in.localSteps()
	}
	return []step{
		{"Installing the packages", in.install},
		{"Starting the controllers", in.startControllers},
		{"Joining the nodes", in.joinNodes},
		{"Creating the storage pools and the resource group", in.createStorage},
		{"Verifying replication with a test volume", in.verify},
	}
}

func (in *Installer) first() *host { return in.hosts[0] }

// asRoot starts every script. SSH_CONNECTION is passed on explicitly because sudo removes it.
const asRoot = `$(test "$(id -u)" = 0 || echo sudo -n) env SSH_CONNECTION="$SSH_CONNECTION" LC_ALL=C ` +
	`PATH=/usr/sbin:/usr/bin:/sbin:/bin `

// outputStart separates the output of a script from whatever the login shell has printed before it.
const outputStart = "holdfast-output"

// run runs a script as root on a host. The script stops at the first failing command, and args become its
// positional parameters, so that they are never interpreted by a shell.
func (in *Installer) run(ctx context.Context, h *host, script string, input []byte, args ...string) (string, error) {
	argv := append([]string{"sh", "-ec", "echo " + outputStart + "; " + script, "sh"}, args...)
	var out []byte
	var err error
	if in.Local {
		out, err = in.runLocally(ctx, argv, input)
	} else {
		out, err = in.Shell.Remote(ctx, h.target, asRoot+hostio.Command(argv...).String(), input)
	}
	_, output, _ := strings.Cut(string(out), outputStart+"\n")
	return output, err
}

// onHosts runs fn on all hosts concurrently.
func (in *Installer) onHosts(ctx context.Context, fn func(context.Context, *host) error) error {
	errs := remoteshell.Each(ctx, in.hosts, fn)
	for i, err := range errs {
		if err != nil {
			errs[i] = fmt.Errorf("%s: %s", in.hosts[i].target, describe(err))
		}
	}
	return errors.Join(errs...)
}

// await polls check until it succeeds. After awaitTimeout, it returns the last error.
func await(ctx context.Context, check func() error) error {
	deadline := time.Now().Add(awaitTimeout)
	for {
		err := check()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(time.Second):
		}
	}
}

// describe returns the text of an error, with the details that Error omits for API errors and scripts.
func describe(err error) string {
	if apiErr, ok := errors.AsType[*client.APIError](err); ok {
		return apiErr.Detailed()
	}
	exit, ok := errors.AsType[*hostio.ExitError](err)
	if !ok || len(exit.Result.Stderr) == 0 {
		return err.Error()
	}
	const maxLines = 5
	lines := strings.Split(strings.TrimSpace(strings.ReplaceAll(string(exit.Result.Stderr), "\r", "")), "\n")
	return strings.Join(lines[max(0, len(lines)-maxLines):], "; ")
}
