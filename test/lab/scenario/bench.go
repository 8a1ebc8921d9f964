package scenario

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
	"github.com/holdfast-storage/holdfast/test/speed"
)

// spawnAgainstScript compares the duration of a three-replica spawn with a plain script that runs the same
// commands on all three VMs in parallel. After each spawn, the resource is deleted and the script recreates
// it with the same names and numbers. Finally, it counts the programs that a spawn starts.
func spawnAgainstScript(ctx context.Context, t *testing.T, l *vm.Lab) {
	const runs = 5
	l.SatelliteArgs("--log-level", "DEBUG")
	defer l.SatelliteArgs()
	c := bringUpReplicated(ctx, t, l)
	var product, bare, connected []time.Duration
	for run := range runs + 1 {
		name := fmt.Sprintf("bench%d", run)
		from := make([]int, len(l.Nodes()))
		for i, n := range l.Nodes() {
			from[i] = len(commandLines(ctx, n))
		}
		took := timeScript(ctx, t, l.Node(1), post("/v1/resource-groups/"+threeReplicaGroup+"/spawn",
			fmt.Sprintf(`{"resource_definition_name":%q,"volume_sizes":[65536]}`, name)))
		c.awaitDisks(ctx, t, name, upToDate, upToDate, upToDate)
		scripts := make(map[string]string, len(l.Nodes()))
		count := 0
		for i, n := range l.Nodes() {
			lines := commandLines(ctx, n)[from[i]:]
			count = max(count, len(lines))
			scripts[n.Name()] = bareScript(name, mustShell(ctx, t, n, "cat /var/lib/linstor.d/"+name+".res"), lines)
		}
		c.runCLI(ctx, t, "resource-definition", "delete", name)
		c.awaitDisks(ctx, t, name, "", "", "")
		scriptTook := c.timeCreation(ctx, t, name, scripts, "")
		connectedTook := c.timeCreation(ctx, t, name, scripts, "\ndrbdsetup wait-connect-resource "+name)
		if run == 0 {
			continue // caches are cold
		}
		t.Logf("run %d: product %s, script %s, at most %d commands on a node",
			run, took.Round(time.Millisecond), scriptTook.Round(time.Millisecond), count)
		product, bare = append(product, took), append(bare, scriptTook)
		connected = append(connected, connectedTook)
	}
	slices.Sort(product)
	slices.Sort(bare)
	p, b := product[runs/2], bare[runs/2]
	t.Logf("three-replica spawn: product %s, script %s, ratio %.2f",
		p.Round(time.Millisecond), b.Round(time.Millisecond), float64(p)/float64(b))
	speed.AtMost(t, "duration of a spawn relative to the script", float64(p)/float64(b), 1.1)
	slices.Sort(connected)
	t.Logf("a script that also waits for the connections, as a spawn does: %s, ratio %.2f",
		connected[runs/2].Round(time.Millisecond), float64(p)/float64(connected[runs/2]))
	c.checkProgramsOfCreation(ctx, t)
}

// timeCreation measures the scripts of the nodes, each followed by ending, and removes the resource that they create.
func (c cluster) timeCreation(
	ctx context.Context, t *testing.T, name string, scripts map[string]string, ending string,
) time.Duration {
	t.Helper()
	start := time.Now()
	noError(t, c.lab.Each(ctx, func(ctx context.Context, n *vm.Node) error {
		_, err := n.Shell(ctx, scripts[n.Name()]+ending)
		return err
	}))
	took := time.Since(start)
	c.awaitDisks(ctx, t, name, upToDate, upToDate, upToDate)
	shellOnAll(ctx, t, c.lab, "drbdsetup down "+name+"; rm /var/lib/linstor.d/"+name+".res; lvremove -qq --yes vg/"+
		name+"_00000")
	return took
}

// post returns a shell script that sends an API request without starting a process, so that the client's
// startup time is not measured.
func post(path, body string) string {
	request := fmt.Sprintf("POST %s HTTP/1.1\r\nHost: lab\r\nContent-Type: application/json\r\nContent-Length: %d\r\n"+
		"Connection: close\r\n", path, len(body))
	return fmt.Sprintf(`IFS='"' read -r _ _ _ token _ </var/lib/holdfast-controller/auth.json
exec 3<>/dev/tcp/127.0.0.1/3370
printf '%%sAuthorization: Bearer %%s\r\n\r\n%%s' %s "$token" %s >&3
read -r proto code rest <&3
cat <&3 >/run/answer
[ "$code" = 201 ] || { cat /run/answer >&2; exit 1; }`, shellQuote(request), shellQuote(body))
}

func shellQuote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// timeScript runs a script in the same way as the plain script and returns its duration.
func timeScript(ctx context.Context, t *testing.T, n *vm.Node, text string) time.Duration {
	t.Helper()
	start := time.Now()
	mustShell(ctx, t, n, text)
	return time.Since(start)
}

var commandField = regexp.MustCompile(`msg=command command=("(?:[^"\\]|\\.)*"|\S+) took=\S+ exit=(-?\d+)`)

// periodicCommand matches what a satellite runs on a timer. It would only slow the script down.
var periodicCommand = regexp.MustCompile(`^"(smartctl|dmsetup status) `)

// commandLines returns the commands that a satellite has run, in shell syntax.
func commandLines(ctx context.Context, n *vm.Node) []string {
	var out []string
	for line := range strings.Lines(n.DaemonLog(ctx, vm.BinarySatellite, 1<<20)) {
		m := commandField.FindStringSubmatch(line)
		if m == nil || periodicCommand.MatchString(m[1]) {
			continue
		}
		text := m[1]
		if plain, err := strconv.Unquote(text); err == nil {
			text = plain
		}
		if m[2] != "0" {
			text += " || true"
		}
		out = append(out, text)
	}
	return out
}

// bareScript returns a script that repeats a satellite's commands in the same order.
func bareScript(name, res string, commands []string) string {
	file := "/var/lib/linstor.d/" + name + ".res"
	return fmt.Sprintf("printf '%%s\\n' %s >%s\nsync %s\n{\n%s\n} >/run/bare.log 2>&1",
		shellQuote(res), file, file, strings.Join(commands, "\n"))
}
