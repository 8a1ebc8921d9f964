package nodecheck

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
	"github.com/holdfast-storage/holdfast/internal/satellite/identity"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
)

// Command is the satellite's subcommand behind 'holdfast node check'.
const Command = "check"

const binaryName = "holdfast-satellite"

const checkUsage = `usage: holdfast-satellite check [--device PATH]... [--controller] [--json]
Checks whether this host is ready to be a storage node; see 'holdfast node check --help'.`

// memberPort is the port on which highly available controllers replicate their database.
const memberPort = 3380

// Main runs Command on this host and returns its exit code. load reads the satellite's settings.
func Main(st daemon.Streams, args []string, load func([]string) (*config.Satellite, error)) int {
	var options Options
	flags := flag.NewFlagSet(Command, flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Func("device", "", func(path string) error { options.Devices = append(options.Devices, path); return nil })
	controller, asJSON := flags.Bool("controller", false, ""), flags.Bool("json", false, "")
	switch err := flags.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprintln(st.Out, checkUsage)
		return daemon.ExitOK
	case err != nil, flags.NArg() > 0:
		err = errors.Join(err, &config.UsageError{Message: checkUsage})
		return daemon.Fail(st.Err, daemon.ExitUsage, binaryName, err)
	case os.Geteuid() != 0:
		return daemon.Fail(st.Err, daemon.ExitUsage, binaryName, errors.New("the checks need root; use sudo"))
	}
	s, err := load(nil)
	if code, proceed := daemon.HandleStartup(st, binaryName, version.Get().String(), s, err); !proceed {
		return code
	}
	membership, err := identity.ReadStatus(s.StateDir)
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitCritical, binaryName, err)
	}
	options.Ports = []int{s.Port}
	if *controller {
		defaults := config.DefaultController()
		options.Ports = append(options.Ports, defaults.HTTP.Port, defaults.HTTPS.Port, memberPort)
	}
	// After a plain 'su', PATH omits the directories in which the satellite's service finds the tools.
	_ = os.Setenv("PATH", os.Getenv("PATH")+":/usr/local/sbin:/usr/sbin:/sbin") // fails only for invalid names
	report := Run(context.Background(), oshost.New(), options)
	report.Cluster, report.InvitedBy = membership.Cluster, membership.TokenIssuer
	report.Resources = len(membership.Resources)
	report.HasCustomLink = s.DisableTLS || s.IsSSL() || s.Port != config.DefaultSatellite().Port
	if err := printReport(st.Out, report, *asJSON); err != nil {
		return daemon.Fail(st.Err, daemon.ExitCritical, binaryName, err)
	}
	if report.HasFailed() {
		return daemon.ExitCritical
	}
	return daemon.ExitOK
}

func printReport(out io.Writer, report hostcheck.Report, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(out).Encode(report)
	}
	for _, r := range report.Results {
		fmt.Fprintln(out, r)
	}
	summary := "This host is ready for replicated volumes."
	if report.HasFailed() {
		summary = "This host is not ready for replicated volumes. Fix the failed checks, and run the command again."
	}
	_, err := fmt.Fprintf(out, "\n%s\n", summary)
	return err
}
