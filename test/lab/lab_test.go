//go:build lab

package lab

import (
	"context"
	"flag"
	"log/slog"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/scenario"
	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// scenarioTimeout aborts a scenario that hangs. Without hardware virtualization, the longest scenario takes
// several minutes.
const scenarioTimeout = 30 * time.Minute

var smoke = flag.Bool("smoke", false, "run only the scenarios of make lab-smoke")

func TestLab(t *testing.T) {
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	t.Cleanup(stop)
	scenarios := selectedScenarios(t)
	config, err := vm.ConfigFromEnv(slog.New(slog.NewTextHandler(os.Stderr, nil)))
	if err != nil {
		t.Fatal(err)
	}
	ran := 0
	for _, suite := range []string{"", vm.NewSuite} {
		isOther := func(s scenario.Scenario) bool { return s.Suite != suite }
		if ofSuite := slices.DeleteFunc(slices.Clone(scenarios), isOther); len(ofSuite) > 0 {
			ran += runInLab(ctx, t, config.WithSuite(suite), ofSuite)
		}
	}
	if ran == 0 {
		t.Error("no scenario was run")
	}
}

// runInLab starts a lab, and returns how many of the scenarios it has run.
func runInLab(ctx context.Context, t *testing.T, config vm.Config, scenarios []scenario.Scenario) (ran int) {
	lab, err := vm.Open(ctx, config)
	if err != nil {
		t.Fatal("RETRYABLE: cannot start the lab:", err)
	}
	defer func() {
		if err := lab.Close(); err != nil {
			t.Error("cannot shut down the lab:", err)
		}
	}()
	for _, s := range scenarios {
		t.Run(s.Name, func(t *testing.T) {
			if reason := s.MissingInputs(config); reason != "" {
				t.Skip("not run:", reason)
			}
			ran++
			runScenario(ctx, t, lab, s, os.Getenv("HOLDFAST_LAB_BIN"))
		})
	}
	t.Logf("accelerator: %s; time spent on lab setup:\n%s", lab.Accel(), lab.Timings())
	return ran
}

// selectedScenarios returns the scenarios whose name matches HOLDFAST_LAB_RUN. The -run flag of go test is
// not used because it passes when it matches nothing.
func selectedScenarios(t *testing.T) []scenario.Scenario {
	pattern, err := regexp.Compile(os.Getenv("HOLDFAST_LAB_RUN"))
	if err != nil {
		t.Fatal("HOLDFAST_LAB_RUN is not a regular expression:", err)
	}
	all := scenario.All()
	if *smoke {
		all = slices.DeleteFunc(all, func(s scenario.Scenario) bool {
			return !slices.Contains(scenario.Smoke(), s.Name)
		})
		if len(all) != len(scenario.Smoke()) {
			t.Fatal("scenario.Smoke names a scenario that does not exist")
		}
	}
	chosen := slices.DeleteFunc(slices.Clone(all), func(s scenario.Scenario) bool {
		return !pattern.MatchString(s.Name)
	})
	if len(chosen) == 0 {
		var names []string
		for _, s := range all {
			names = append(names, s.Name)
		}
		t.Fatalf("HOLDFAST_LAB_RUN %q matches no scenario; available scenarios:\n%s",
			pattern, strings.Join(names, "\n"))
	}
	return chosen
}

// runScenario runs a scenario on fresh VMs and logs their state and consoles if it fails.
func runScenario(ctx context.Context, t *testing.T, lab *vm.Lab, s scenario.Scenario, binaries string) {
	if ctx.Err() != nil {
		t.Fatal("interrupted")
	}
	if !s.Unbounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, scenarioTimeout)
		defer cancel()
	}
	if err := lab.Fresh(ctx, s.NodeCount()); err != nil {
		t.Fatal("RETRYABLE: cannot start the VMs:", err)
	}
	versions, err := lab.Node(1).DRBDVersions(ctx)
	if err != nil {
		t.Fatal(err)
	}
	t.Log(versions)
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		for _, n := range lab.Nodes() {
			t.Logf("DRBD on %s:\n%s", n.Name(), drbdDiagnostics(ctx, n))
			if s.Binaries {
				t.Logf("satellite of %s:\n%s",
					n.Name(), n.DaemonLog(context.WithoutCancel(ctx), vm.BinarySatellite, 60))
			}
			t.Logf("console of %s (full log: %s):\n%s", n.Name(), n.ConsoleLog(), n.ConsoleTail(15))
		}
	})
	if s.Binaries {
		if err := lab.PutBinaries(ctx, binaries); err != nil {
			t.Fatal(err)
		}
	}
	s.Check(ctx, t, lab)
}

// diagnosticsTimeout limits how long to wait for diagnostics from a VM that may be unresponsive.
const diagnosticsTimeout = 20 * time.Second

// drbdDiagnostics returns the DRBD status and the DRBD kernel messages of a VM.
func drbdDiagnostics(ctx context.Context, n *vm.Node) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), diagnosticsTimeout)
	defer cancel()
	out, err := n.Shell(ctx, `test ! -d /sys/module/drbd || drbdsetup status --verbose --statistics
grep '[1-9]' /sys/block/*/inflight /sys/block/*/dm/suspended || true # where I/O hangs
dmesg | grep -a drbd | tail -150`)
	if err != nil {
		out += err.Error()
	}
	return out
}
