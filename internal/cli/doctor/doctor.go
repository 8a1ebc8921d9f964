// Package doctor implements the command that diagnoses replicated resources, for example after a split brain,
// and reconnects their nodes. It only displays the controller's results and makes no decisions of its own.
package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the doctor command.
func Command() *cli.Command {
	return &cli.Command{
		Name: "doctor", Short: "Diagnoses resources and resolves split brains.",
		Args: func(s *args.Spec) {
			s.Opt("--survivor", "keep the data of this node and overwrite the nodes that have diverged from it")
			s.Flag("--without-snapshot", "do not snapshot the discarded data, and accept that it cannot be recovered")
			s.Flag("--reconnect", "reconnect the nodes if no data can be lost")
			s.Pos("resource", "name of the resource (default: all)").ZeroOrMore()
		},
		Run: run,
	}
}

func run(ctx context.Context, c *cli.Call) error {
	names := c.Args.List("resource")
	req := v1.DoctorRequest{
		Survivor:        c.Args.Str("survivor"),
		WithoutSnapshot: c.Args.Bool("without-snapshot"),
		Reconnect:       c.Args.Bool("reconnect"),
	}
	if req == (v1.DoctorRequest{}) {
		return diagnose(ctx, c, names)
	}
	if len(names) != 1 {
		return errors.New("specify exactly one resource to repair")
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	return c.ShowChange(api.Doctor.Repair(ctx, names[0], req, c.Opts()...))
}

func diagnose(ctx context.Context, c *cli.Call, names []string) error {
	return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) ([]v1.Diagnosis, error) {
		if len(names) != 1 {
			return api.Doctor.List(ctx, append(o, client.Filter("resources", names...))...)
		}
		diagnosis, err := api.Doctor.Get(ctx, names[0], o...)
		return []v1.Diagnosis{diagnosis}, err
	}, nil, func(list []v1.Diagnosis) error {
		healthy := 0
		for _, d := range list {
			if d.Healthy {
				healthy++
				continue
			}
			show(c, d)
		}
		switch {
		case len(list) == 1 && healthy == 1:
			c.Printf("%s: no problems found.\n", list[0].ResourceName)
		case healthy == len(list):
			c.Printf("No problems found in %d resources.\n", healthy)
		case healthy > 0:
			c.Printf("Other resources without problems: %d.\n", healthy)
		}
		return nil
	})
}

// describeAction describes a safe action and explains why it is safe.
func describeAction(a v1.DoctorAction) string {
	switch a.Kind {
	case v1.DoctorMarkUpToDate:
		return fmt.Sprintf("mark the data on %s as UpToDate: %s.", a.Node, a.Reason)
	case v1.DoctorRestart:
		return fmt.Sprintf("restart the resource on %s and connect it to %s: %s.", a.Node, a.Peer, a.Reason)
	}
	text := fmt.Sprintf("reconnect %s and %s: %s.", a.Node, a.Peer, a.Reason)
	if a.Ineffective {
		text += " This has not helped so far."
	}
	return text
}

// show prints the diagnosis of one resource.
func show(c *cli.Call, d v1.Diagnosis) {
	c.Printf("%s:\n", d.ResourceName)
	for _, f := range d.Findings {
		label := f.Kind
		if label == v1.DoctorUnreachable {
			// The satellite is unreachable, but DRBD on its node may still work, so the label is "unknown".
			// The status command uses the same label.
			label = v1.AlertUnknown
		}
		text := "[" + label + "] " + f.Message
		if f.Since > 0 {
			text += " First seen " + time.UnixMilli(f.Since).Local().Format(time.DateTime) + "."
		}
		if f.OutOfSyncKiB != nil {
			text += fmt.Sprintf(" Out of sync: %s.", cli.FormatSize(*f.OutOfSyncKiB))
		}
		printWrapped(c, "  ", text)
		for _, a := range f.Advice {
			printWrapped(c, "    ", a.Text)
			if a.Command != "" {
				c.Printf("      %s\n", a.Command)
			}
		}
	}
	if len(d.SafeActions) > 0 {
		heading := "Safe actions (holdfast doctor " + d.ResourceName + " --reconnect):"
		if d.AutoHeal && !slices.ContainsFunc(d.SafeActions, func(a v1.DoctorAction) bool { return a.Ineffective }) {
			heading = "Actions that Holdfast performs automatically:"
		}
		printWrapped(c, "  ", heading)
		for _, a := range d.SafeActions {
			printWrapped(c, "    ", describeAction(a))
		}
	}
	for _, p := range d.Pending {
		text := "Pending choice: " + p.Node + " will be overwritten with the data of " +
			strings.Join(p.Survivors, " and ") +
			" once its own data is saved in snapshot " + p.Snapshot + "."
		if p.WaitingFor != "" {
			text += " Waiting: " + strings.TrimSuffix(p.WaitingFor, ".") + "."
		}
		printWrapped(c, "  ", strings.TrimSpace(text+" "+p.Correction))
	}
	if len(d.Choices) > 0 {
		printWrapped(c, "  ", "Choose one of the following:")
	}
	for _, ch := range d.Choices {
		heading := "keep the data of " + ch.Survivor
		if len(ch.SameData) > 0 {
			heading += ", which is also on " + strings.Join(ch.SameData, ", ")
		}
		printWrapped(c, "    ", heading+": "+ch.Loss)
		if len(ch.NoSnapshot) > 0 {
			printWrapped(c, "    ", strings.Join(ch.NoSnapshot, " ")+" Back up any data that you need first.")
		} else if len(ch.Victims) > 0 {
			printWrapped(c, "    ", "A snapshot of "+strings.Join(ch.Victims, " and ")+" is taken first.")
		}
		// Commands are not wrapped, so that they can be copied.
		c.Printf("      %s\n", ch.Command)
	}
}

func printWrapped(c *cli.Call, indent, text string) {
	c.Printf("%s\n", args.Wrap(text, max(40, c.Env.Width), indent))
}
