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
	return &cli.Command{Name: "status", Short: "Prints the health of the cluster and its alerts.", Run: run}
}

func run(ctx context.Context, c *cli.Call) error {
	return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) (v1.ClusterStatus, error) {
		return api.Status(ctx, o...)
	}, nil, func(s v1.ClusterStatus) error {
		c.Printf("%s\n", summary(s))
		if line := tolerance(s.Tolerance); line != "" {
			c.Printf("Tolerates: %s\n", line)
		}
		if len(s.Controllers) > 0 {
			c.Printf("Controllers: %s\n", controllers(s.Controllers))
		}
		for _, alert := range s.Alerts {
			showAlert(c, alert)
		}
		return nil
	})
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
