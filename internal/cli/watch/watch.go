// Package watch implements the command that reprints a list whenever it changes. It polls, which works with
// every controller, and prints only after a change.
package watch

import (
	"bytes"
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/node"
	"github.com/holdfast-storage/holdfast/internal/cli/resource"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// Command returns the watch command.
func Command() *cli.Command {
	return &cli.Command{
		Name: "watch", Short: "Prints a list, and prints it again whenever it changes.",
		Sub: []*cli.Command{
			watchCommand("resource", "r", "Watches the resource list.", resource.ListArgs, resource.List),
			watchCommand("node", "n", "Watches the node list.", node.ListArgs, node.List),
		},
	}
}

func watchCommand(
	name, alias, short string, declare func(*args.Spec), list func(context.Context, *cli.Call) error,
) *cli.Command {
	return &cli.Command{
		Name: name, Aliases: []string{alias}, Short: short, Streams: true,
		Args: func(s *args.Spec) {
			declare(s)
			s.Opt("--interval", "polling interval in seconds").Range(1, 3600).WithDefault("1")
			s.Opt("--count", "exit after this many polls; 0 polls until interrupted").Range(0, 1<<31-1).WithDefault("0")
		},
		Run: func(ctx context.Context, c *cli.Call) error { return run(ctx, c, list) },
	}
}

func run(ctx context.Context, c *cli.Call, list func(context.Context, *cli.Call) error) error {
	out, errOut := c.Env.Out, c.Env.Err
	var last []byte
	for n := int64(1); ; n++ {
		var current bytes.Buffer
		// Warnings are part of the picture; otherwise each poll would repeat them.
		c.Env.Out, c.Env.Err = &current, &current
		err := list(ctx, c)
		c.Env.Out, c.Env.Err = out, errOut
		if ctx.Err() != nil {
			// An interrupt is the normal way to end the command.
			return nil
		}
		if err != nil {
			return err
		}
		if n == 1 || !bytes.Equal(current.Bytes(), last) {
			if c.Env.OutTTY {
				c.Printf("%s", table.ClearScreen)
			}
			c.Printf("%s", current.String())
			last = current.Bytes()
		}
		if limit := c.Args.Int("count"); limit > 0 && n >= limit {
			return nil
		}
		c.Env.Sleep(time.Duration(c.Args.Int("interval")) * time.Second)
	}
}
