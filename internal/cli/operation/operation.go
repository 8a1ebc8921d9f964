// Package operation implements the commands for long-running operations.
package operation

import (
	"context"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

const (
	idHelp = "ID of the operation, or its first characters"
	// shortIDLength is the number of characters of an ID that a table shows.
	shortIDLength = 8
)

// Command returns the operation command.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "operation",
		Short: "Follows and cancels snapshots, clones, rollbacks, backups and restores.",
		Sub: []*cli.Command{list(), show(), wait(),
			change("cancel", "Cancels running operations and undoes their changes.", (*client.OperationService).Cancel),
			change("acknowledge", "Ends the alerts of failed operations.", (*client.OperationService).Acknowledge)},
	}
}

func list() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the running and the recent operations, oldest first.",
		Args: func(s *args.Spec) {
			s.Opt("-r,--resources", "show only operations on these resources").OneOrMore()
			s.Opt("-s,--states", "show only operations in these states").OneOrMore().
				Choose("running", "succeeded", "failed", "canceled")
			cli.DeclarePastable(s)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) ([]v1.Operation, error) {
				return api.Operations.List(ctx, append(o, client.Filter("resources", c.Args.List("resources")...),
					client.Filter("states", c.Args.List("states")...))...)
			}, nil, func(ops []v1.Operation) error {
				t := c.Table().Columns("Id", "Kind", "Subject", "Started", "Duration", "State")
				for _, op := range slices.Backward(ops) {
					t.TextRow(shortID(op.ID), op.Kind, op.Subject, cli.FormatDate(op.Started), duration(c, op),
						state(op))
				}
				return t.Render(c.Env.Out)
			})
		},
	}
}

func show() *cli.Command {
	return &cli.Command{
		Name: "show", Aliases: []string{"s"}, Short: "Prints an operation with its progress or its result.",
		Args: func(s *args.Spec) { s.Pos("id", idHelp) },
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) (v1.Operation, error) {
				return api.Operations.Get(ctx, c.Args.Str("id"), o...)
			}, nil, func(op v1.Operation) error {
				for _, row := range [][2]string{{"Id", op.ID}, {"Kind", op.Kind}, {"Subject", op.Subject},
					{"Requester", op.Requester}, {"Started", cli.FormatDate(op.Started)}, {"Duration", duration(c, op)},
					{"State", string(op.State)}, {"Phase", op.Phase}, {"Progress", progress(op.Progress)},
					{"Retry at", nextAttempt(op)}, {"Alert", alertState(op)}} {
					if row[1] != "" {
						c.Printf("%-11s%s\n", row[0]+":", row[1])
					}
				}
				showMessages(c, op)
				return nil
			})
		},
	}
}

// request is a method of the client that changes an operation.
type request func(*client.OperationService, context.Context, string, ...client.Option) (*client.Reply, error)

func change(name, short string, send request) *cli.Command {
	return &cli.Command{
		Name: name, Short: short,
		Args: func(s *args.Spec) { s.Pos("id", idHelp).OneOrMore() },
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ChangeEach(c.Args.List("id"), func(id string) (*client.Reply, error) {
				return send(api.Operations, ctx, id, c.Opts()...)
			})
		},
	}
}

func alertState(op v1.Operation) string {
	switch {
	case op.Alert:
		return "active"
	case op.State == v1.OperationFailed:
		return "acknowledged, superseded, or covered by another alert"
	}
	return ""
}

func showMessages(c *cli.Call, op v1.Operation) {
	for _, rc := range op.Warnings {
		c.ShowReply(rc)
	}
	if op.Problem != nil {
		c.ShowReply(*op.Problem)
	}
}

func shortID(id string) string { return id[:min(len(id), shortIDLength)] }

func duration(c *cli.Call, op v1.Operation) string {
	end := op.Ended
	if end == 0 {
		end = c.Env.Now().UnixMilli()
	}
	d := time.Duration(max(end-op.Started, 0)) * time.Millisecond
	if d >= time.Second {
		d = d.Round(time.Second)
	}
	return d.String()
}

func state(op v1.Operation) string {
	parts := []string{string(op.State)}
	if op.Progress != nil {
		parts = append(parts, progress(op.Progress))
	} else if op.Phase != "" {
		summary, _, _ := strings.Cut(strings.ReplaceAll(op.Phase, ";", ":"), ": ")
		parts = append(parts, summary)
	}
	if len(op.Warnings) > 0 {
		parts = append(parts, "with a warning")
	}
	return strings.Join(parts, ", ")
}

func nextAttempt(op v1.Operation) string {
	if op.NextAttempt == 0 {
		return ""
	}
	return cli.FormatDate(op.NextAttempt)
}
