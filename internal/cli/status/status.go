// Package status implements the command that prints the health of the cluster and its alerts. It only
// summarizes what the controller reports.
package status

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the status command.
func Command() *cli.Command {
	return &cli.Command{
		Name: "status", Short: "Prints the health of the cluster and its alerts.",
		Args: func(s *args.Spec) {
			s.Flag("--all", "print every alert, even if several have the same cause").Exclusive("form")
			s.Flag("--check", "print one line, and exit with 0 (OK), 1 (WARNING), 2 (CRITICAL) or 3 (UNKNOWN)").
				Exclusive("form")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			if c.Args.Bool("check") {
				return check(ctx, c)
			}
			return cli.Fetch(c, cli.Bare, fetch(ctx), nil, func(s v1.ClusterStatus) error { return show(ctx, c, s) })
		},
	}
}

func fetch(ctx context.Context) func(*client.Client, ...client.Option) (v1.ClusterStatus, error) {
	return func(api *client.Client, o ...client.Option) (v1.ClusterStatus, error) { return api.Status(ctx, o...) }
}

// check follows the conventions of the Monitoring Plugins: the first line is the result, and a failure to get the
// status is UNKNOWN.
func check(ctx context.Context, c *cli.Call) error {
	codes := []string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}
	s, _, err := cli.Read(c, fetch(ctx))
	switch {
	case c.Globals.Curl:
		return err
	case err != nil && c.Globals.MachineReadable:
		return cli.Exitf(slices.Index(codes, "UNKNOWN"), "Error: %s", err)
	case err != nil:
		c.Printf("Health: UNKNOWN · %s\n", strings.Join(strings.Fields(err.Error()), " "))
		return &cli.Exit{Code: slices.Index(codes, "UNKNOWN")}
	case c.Globals.MachineReadable:
		err = c.PrintJSON(s)
	default:
		c.Printf("%s\n", summary(s))
	}
	if code := slices.Index(codes, health(s)); code != cli.ExitOK {
		return &cli.Exit{Code: code}
	}
	return err
}

func show(ctx context.Context, c *cli.Call, s v1.ClusterStatus) error {
	c.Printf("%s\n", summary(s))
	if line := tolerance(s.Tolerance); line != "" {
		c.Printf("Tolerates: %s\n", line)
	}
	if s.Nodes.Simulated > 0 {
		c.Printf("Simulated: %d of %d nodes. Their disks hold no real data, and their I/O is invented.\n",
			s.Nodes.Simulated, s.Nodes.Total)
	}
	if len(s.Controllers) > 0 {
		c.Printf("Controllers: %s\n", controllers(s.Controllers))
	}
	groups := slices.Collect(slices.Chunk(s.Alerts, 1))
	if len(groups) > maxUngrouped && !c.Args.Bool("all") && !c.IsLinstor() {
		groups = groupByCause(s.Alerts, nodeNames(ctx, c))
	}
	for _, group := range groups {
		showAlert(c, group[0])
		if len(group) > 1 {
			c.Printf("%s\n", args.Wrap(describeOthers(group[1:]), max(40, c.Env.Width), "  "))
		}
	}
	return nil
}

// maxUngrouped is the number of alerts that fit on a screen.
const maxUngrouped = 3

// nodeNames returns nil if the names are not available, which only means that fewer alerts are grouped.
func nodeNames(ctx context.Context, c *cli.Call) (names []string) {
	nodes, _, _ := cli.Read(c, func(api *client.Client, o ...client.Option) ([]v1.Node, error) {
		return api.Nodes.List(ctx, o...)
	})
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return names
}

// summary returns the one-line overview of the cluster.
func summary(s v1.ClusterStatus) string {
	r := s.Resources
	resources := fmt.Sprintf("%d/%d healthy", r.Healthy, r.Total)
	for _, part := range []struct {
		count int
		state string
	}{
		{r.Unavailable, "unreachable"}, {r.Unknown, "unknown"}, {r.Degraded, "degraded"},
		{r.Unreplicated, "unreplicated"}, {r.Syncing, "syncing"}, {r.Pending, "pending"},
	} {
		if part.count > 0 {
			resources += fmt.Sprintf(", %d %s", part.count, part.state)
		}
	}
	alerts := "No alerts"
	if len(s.Alerts) > 0 {
		alerts = fmt.Sprintf("Alerts: %d", len(s.Alerts))
	}
	nodes := fmt.Sprintf("%d/%d online", s.Nodes.Online, s.Nodes.Total)
	if s.Nodes.Maintenance > 0 {
		nodes += fmt.Sprintf(", %d in maintenance", s.Nodes.Maintenance)
	}
	return fmt.Sprintf("Health: %s · Resources: %s · Nodes: %s · %s", health(s), resources, nodes, alerts)
}

// tolerance says which failures the resources and the controllers would survive, or returns "" without resources.
func tolerance(t v1.ToleranceCounts) string {
	var parts []string
	for _, part := range []struct {
		level v1.Tolerance
		count int
	}{{v1.ToleratesZone, t.Zone}, {v1.ToleratesNode, t.Node}, {v1.ToleratesNothing, t.Nothing}} {
		switch {
		case part.count == 1:
			parts = append(parts, string(part.level)+" (1 resource)")
		case part.count > 1:
			parts = append(parts, fmt.Sprintf("%s (%d resources)", part.level, part.count))
		}
	}
	if parts == nil {
		return ""
	}
	return strings.Join(parts, ", ") + " · Controller: " + string(t.Controllers)
}

// controllers lists the controllers with their states.
func controllers(members []v1.ControllerMember) string {
	var parts []string
	for _, m := range members {
		parts = append(parts, m.Name+" ("+m.State+")")
	}
	return strings.Join(parts, ", ")
}

// health condenses the status into one word. It also considers the counts, so that the cluster is not
// called OK while a problem has no alert yet or the controller is still waiting for nodes.
func health(s v1.ClusterStatus) string {
	r := s.Resources
	isCritical := func(a v1.Alert) bool { return a.Severity == v1.AlertCritical }
	switch {
	case slices.ContainsFunc(s.Alerts, isCritical), r.Unavailable > 0:
		return "CRITICAL"
	case r.Unknown > 0:
		return "UNKNOWN"
	case len(s.Alerts) > 0, r.Degraded+r.Unreplicated > 0:
		return "WARNING"
	case r.Pending > 0, s.Nodes.Online < s.Nodes.Total:
		return "UNKNOWN"
	}
	return "OK"
}

func showAlert(c *cli.Call, alert v1.Alert) {
	text := "[" + alert.Severity + "] "
	switch {
	case alert.Resource != "":
		text += alert.Resource + ": "
	case alert.Count > 1:
		text += fmt.Sprintf("%d resources (%s): ",
			alert.Count, strings.Join(alert.Resources[:min(3, len(alert.Resources))], ", ")+
				ellipsis(len(alert.Resources)))
	}
	if alert.Node != "" && !strings.Contains(alert.Message, alert.Node) {
		text += "On " + alert.Node + ": "
	}
	text += alert.Message
	if alert.Since > 0 {
		text += " Since " + time.UnixMilli(alert.Since).Local().Format(time.DateTime) + "."
	}
	width := max(40, c.Env.Width)
	c.Printf("\n%s\n", args.Wrap(text, width, ""))
	if alert.Cause != "" {
		c.Printf("%s\n", args.Wrap("Cause: "+strings.TrimSuffix(alert.Cause, ".")+".", width, "  "))
	}
	c.Printf("%s\n", args.Wrap(alert.Correction, width, "  "))
	if alert.Command != "" {
		// Commands are not wrapped, so that they can be copied.
		c.Printf("    %s\n", alert.Command)
	}
	if alert.Runbook != "" {
		c.Printf("  Runbook: %s\n", alert.Runbook)
	}
}

func ellipsis(n int) string {
	if n > 3 {
		return " …"
	}
	return ""
}
