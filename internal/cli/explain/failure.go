package explain

import (
	"context"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

func failure() *cli.Command {
	return &cli.Command{
		Name:  "failure",
		Short: "Predicts the consequences if nodes or zones failed now, or lists what each resource tolerates.",
		Args: func(s *args.Spec) {
			cli.DeclarePastable(s)
			s.Opt("-n,--node", "nodes that fail").OneOrMore()
			s.Opt("-z,--zone", "zones that fail, as VALUE or PROPERTY=VALUE").OneOrMore()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			report, err := api.Explain.Failure(ctx, client.Filter("nodes", c.Args.List("node")...),
				client.Filter("zones", c.Args.List("zone")...))
			switch {
			case err != nil:
				return err
			case c.Globals.MachineReadable:
				return c.PrintJSON(report)
			case len(report.Nodes) == 0:
				return printTolerances(c, report)
			}
			return printConsequences(c, report)
		},
	}
}

func printTolerances(c *cli.Call, report v1.FailureReport) error {
	t := c.Table().Fit(c.Env.Width).Columns("Resource", "Tolerates", "Limit")
	for _, r := range report.Resources {
		t.TextRow(r.Name, string(r.Tolerates), r.Cause)
	}
	return t.Render(c.Env.Out)
}

func printConsequences(c *cli.Call, report v1.FailureReport) error {
	t, stopped := c.Table().Fit(c.Env.Width).Columns("Resource", "Outcome", "Replicas left", "Details"), 0
	for _, r := range report.Resources {
		details := r.Cause
		if r.Outcome != v1.FailureSurvived {
			stopped++
		} else if len(r.Interrupted) > 0 {
			details = "its application on " + strings.Join(r.Interrupted, ", ") + " must be started elsewhere"
		}
		t.TextRow(r.Name, string(r.Outcome), strconv.Itoa(r.Replicas), details)
	}
	c.Printf("Without %s, %d of %d affected resources would stop.\n", strings.Join(report.Nodes, ", "), stopped,
		len(report.Resources))
	if len(report.UnknownZone) > 0 {
		c.Printf("These nodes are included because they have no zone: %s.\n", strings.Join(report.UnknownZone, ", "))
	}
	switch survives := report.ControllerSurvives; {
	case survives == nil:
		c.Printf("There is only one controller. If its host fails, volumes keep working but cannot be changed.\n")
	case *survives:
		c.Printf("The controllers would stay available.\n")
	default:
		c.Printf("The controllers would stop. Volumes do not depend on them, but could not be changed.\n")
	}
	if len(report.Resources) == 0 {
		return nil
	}
	return t.Render(c.Env.Out)
}
