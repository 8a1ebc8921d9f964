package scenario

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/speed"
)

const (
	tracing = "/sys/kernel/tracing"
	// maxProgramsPerCreation limits the programs that a satellite itself starts to create a replicated thin volume.
	maxProgramsPerCreation = 15
	// satelliteComm is the name of the satellite's process, which the kernel truncates.
	satelliteComm = "holdfast-satell"
)

// checkProgramsOfCreation has the kernels trace every program that is started while a volume is created.
func (c cluster) checkProgramsOfCreation(ctx context.Context, t *testing.T) {
	t.Helper()
	shellOnAll(ctx, t, c.lab, "udevadm settle; mountpoint -q "+tracing+" || mount -t tracefs none "+tracing+"; cd "+
		tracing+"; echo sched_process_fork sched_process_exec >set_event")
	mustShell(ctx, t, c.lab.Node(1), post("/v1/resource-groups/"+threeReplicaGroup+"/spawn",
		`{"resource_definition_name":"traced","volume_sizes":[65536]}`))
	c.awaitDisks(ctx, t, "traced", upToDate, upToDate, upToDate)
	for _, n := range c.lab.Nodes() {
		started := parseStarts(mustShell(ctx, t, n, "udevadm settle; cd "+tracing+"; echo >set_event; cat trace"))
		direct, all := 0, 0
		var lines []string
		for _, chain := range slices.Sorted(maps.Keys(started)) {
			lines = append(lines, fmt.Sprintf("%3d %s", started[chain], chain))
			// The satellite polls the thin pools with dmsetup every second, whether or not it creates a volume.
			if rest, ok := strings.CutPrefix(chain, satelliteComm+" > "); ok && rest != "dmsetup" {
				all += started[chain]
				if !strings.Contains(rest, " > ") {
					direct += started[chain]
				}
			}
		}
		t.Logf("%s: the satellite started %d programs, %d with their children:\n%s",
			n.Name(), direct, all, strings.Join(lines, "\n"))
		speed.AtMost(t, "programs of a creation, with those of drbd-utils", float64(all), maxProgramsPerCreation)
		if direct == 0 || direct > maxProgramsPerCreation {
			t.Errorf("the satellite of %s started %d programs, want 1 to %d", n.Name(), direct, maxProgramsPerCreation)
		}
	}
}

var (
	forkEvent = regexp.MustCompile(`sched_process_fork: comm=(.*) pid=(\d+) child_comm=.* child_pid=(\d+)`)
	execEvent = regexp.MustCompile(`sched_process_exec: filename=(.*) pid=(\d+) `)
)

// parseStarts counts the programs in a trace by their ancestry, such as "holdfast-satell > drbdadm > drbdsetup".
func parseStarts(trace string) map[string]int {
	ancestry, started := map[string]string{}, map[string]int{}
	for line := range strings.Lines(trace) {
		if m := forkEvent.FindStringSubmatch(line); m != nil {
			ancestry[m[3]] = cmp.Or(ancestry[m[2]], m[1])
		} else if m := execEvent.FindStringSubmatch(line); m != nil {
			ancestry[m[2]] += " > " + path.Base(m[1])
			started[ancestry[m[2]]]++
		}
	}
	return started
}
