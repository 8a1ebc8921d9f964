package clustertest

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/all"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

// ExpectAlerts fails the test unless the current alerts match wanted in number and order. Each element of
// wanted is a substring of an alert's message. The alert about an unauthenticated API is ignored. The command
// that an alert suggests must be valid.
func (c *Cluster) ExpectAlerts(wanted ...string) {
	c.t.Helper()
	got := cluster.Get[v1.ClusterStatus](c, "/v1/status").Alerts
	got = slices.DeleteFunc(got, func(n v1.Alert) bool { return n.Kind == v1.AlertUnauthenticated })
	if !slices.EqualFunc(got, wanted, func(n v1.Alert, text string) bool { return strings.Contains(n.Message, text) }) {
		c.t.Errorf("alerts = %+v, want %q", got, wanted)
	}
	for _, n := range got {
		checkUsage(c.t, n.Command)
	}
}

// checkUsage fails the test if the CLI rejects the arguments of a command. The --curl flag prevents the
// request from being sent.
func checkUsage(t *testing.T, command string) {
	t.Helper()
	args := strings.Fields(command)
	if len(args) == 0 || (args[0] != "linstor" && args[0] != "holdfast") {
		return
	}
	var out strings.Builder
	app := &cli.App{Prog: args[0], Commands: all.Commands(), Env: cli.Env{Out: &out, Err: &out,
		In: strings.NewReader(""), Getenv: func(string) string { return "" }, Now: time.Now,
		Files: cli.Files{Root: t.TempDir()}}}
	if app.Run(t.Context(), append([]string{"--curl"}, args[1:]...)) == cli.ExitArgs {
		t.Errorf("%s: %s", command, &out)
	}
}

// AlertAbout returns the first alert whose message contains text.
func (c *Cluster) AlertAbout(text string) (v1.Alert, bool) {
	alerts := cluster.Get[v1.ClusterStatus](c, "/v1/status").Alerts
	i := slices.IndexFunc(alerts, func(n v1.Alert) bool { return strings.Contains(n.Message, text) })
	if i < 0 {
		return v1.Alert{}, false
	}
	return alerts[i], true
}

// AlertsOfKind returns the current alerts of one kind.
func (c *Cluster) AlertsOfKind(kind string) []v1.Alert {
	all := cluster.Get[v1.ClusterStatus](c, "/v1/status").Alerts
	return slices.DeleteFunc(all, func(n v1.Alert) bool { return n.Kind != kind })
}

// Diagnosis returns the doctor's diagnosis of a resource.
func (c *Cluster) Diagnosis(resource string) v1.Diagnosis {
	c.t.Helper()
	return cluster.Get[v1.Diagnosis](c, "/v1/resource-definitions/"+resource+"/doctor")
}
