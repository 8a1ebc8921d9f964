package scrub

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

func status() *cli.Command {
	return &cli.Command{
		Name: "status", Short: "Prints the running and the last scrubs, or the findings for one resource.",
		Args: func(s *args.Spec) {
			cli.DeclarePastable(s)
			s.Pos("resource", resourceHelp).Optional()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			resource := c.Args.Str("resource")
			if resource == "" {
				return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) ([]v1.ScrubStatus, error) {
					return api.Scrubs.List(ctx, o...)
				}, nil, func(all []v1.ScrubStatus) error { return showTable(c, all...) })
			}
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) (v1.ScrubStatus, error) {
				return api.Scrubs.Get(ctx, resource, o...)
			}, nil, func(s v1.ScrubStatus) error {
				if err := showTable(c, s); err != nil || s.Last == nil {
					return err
				}
				return showFindings(c, s.Last)
			})
		},
	}
}

func showTable(c *cli.Call, all ...v1.ScrubStatus) error {
	t := c.Table().Columns("Resource", "LastScrub", "Result", "Running")
	for _, s := range all {
		ended, outcome, running := "never", "", ""
		if s.Last != nil {
			ended, outcome = cli.FormatDate(s.Last.Ended), string(s.Last.Outcome)
		}
		if s.SuspectData != "" {
			outcome = strings.TrimSpace(outcome + " (suspect data: " + s.SuspectData + ")")
		}
		if op := s.Running; op != nil {
			if running = op.Phase; op.Progress != nil {
				running += fmt.Sprintf(", %d%%", op.Progress.Percent)
			}
		}
		t.TextRow(s.Resource, ended, outcome, running)
	}
	return t.Render(c.Env.Out)
}

func showFindings(c *cli.Call, r *v1.ScrubResult) error {
	skipped := ""
	if r.SkippedKiB > 0 {
		skipped = cli.FormatSize(r.SkippedKiB) + " that was being written"
	}
	for _, row := range [][2]string{{"Skipped", skipped}, {"Was in use", strings.Join(r.InUse, ", ")},
		{"Intact", strings.Join(r.Intact, ", ")}, {"Source", r.Source}, {"Targets", strings.Join(r.Targets, ", ")},
		{"Snapshots", strings.Join(r.Snapshots, ", ")}, {"Cause", r.Cause}, {"Correction", r.Correction}} {
		if row[1] != "" {
			c.Printf("%-12s%s\n", row[0]+":", row[1])
		}
	}
	if len(r.Differences) == 0 {
		return nil
	}
	t := c.Table().Columns("Volume", "DifferingNodes", "OffsetBytes", "Length")
	for _, d := range r.Differences {
		for _, e := range d.Extents {
			t.TextRow(strconv.Itoa(d.Volume), d.NodeA+", "+d.NodeB, strconv.FormatInt(e.Offset, 10),
				cli.FormatSize((e.Length+1023)>>10))
		}
	}
	return t.Render(c.Env.Out)
}
