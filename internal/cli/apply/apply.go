package apply

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// Command makes a cluster as a file says.
func Command() *cli.Command {
	return &cli.Command{
		Name: "apply", Short: "Makes and changes what a file says; shows the difference first, and deletes nothing.",
		Args: func(s *args.Spec) {
			s.Opt("-f,--file", "the file, in YAML or JSON; '-' for standard input").Must()
		},
		Run: run,
	}
}

// ExportCommand writes the cluster as a file.
func ExportCommand() *cli.Command {
	return &cli.Command{
		Name: "export", Short: "Writes the cluster as a file that 'apply' takes; it holds no secrets.",
		Run: export,
	}
}

func run(ctx context.Context, c *cli.Call) error {
	want, err := load(c.Env.In, c.V.Str("file"))
	if err != nil {
		return fmt.Errorf("%s: %w", c.V.Str("file"), err)
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	have, err := read(ctx, api)
	if err != nil {
		return err
	}
	d := compare(want, have)
	if d.err != nil {
		return d.err
	}
	show(c, d)
	if c.G.DryRun {
		c.Printf("%s\n", c.Paint("DRY RUN: nothing was changed", table.Yellow))
		return nil
	}
	return d.carryOut(ctx, c, api)
}

func load(in io.Reader, name string) (Cluster, error) {
	data, err := func() ([]byte, error) {
		if name == "-" {
			return io.ReadAll(in)
		}
		return os.ReadFile(name)
	}()
	if err != nil {
		return Cluster{}, err
	}
	return parse(data)
}

func show(c *cli.Call, d difference) {
	if len(d.steps) == 0 {
		c.Printf("The cluster has all that the file says.\n")
	}
	for _, s := range d.steps {
		c.Printf("%s\n", s.what)
		for _, line := range s.details {
			c.Printf("    %s\n", line)
		}
	}
	if len(d.drift) > 0 {
		c.Printf("Stays as it is:\n    %s\n", strings.Join(d.drift, "\n    "))
	}
}

// carryOut ends at the first step that fails. To repeat the command goes on from there, as it
// compares anew.
func (d *difference) carryOut(ctx context.Context, c *cli.Call, api *client.Client) error {
	for i, s := range d.steps {
		if err := c.Change(s.do(ctx, api)); err != nil {
			fmt.Fprintf(c.Env.Err, "It was not possible to %s. %d of %d steps are done, and the same command goes on from there.\n", s.what, i, len(d.steps))
			return err
		}
	}
	return nil
}

func export(ctx context.Context, c *cli.Call) error {
	api, err := c.API()
	if err != nil {
		return err
	}
	now, err := read(ctx, api)
	if err != nil {
		return err
	}
	known, err := api.Controller.AllPropertiesInfo(ctx)
	if err != nil {
		return err
	}
	if lines := append(omitted(ctx, api, now), now.keepSettable(known)...); len(lines) > 0 {
		fmt.Fprintf(c.Env.Err, "Not exported:\n    %s\n", strings.Join(lines, "\n    "))
	}
	if c.G.Machine {
		return c.PrintJSON(now)
	}
	data, err := yaml.Marshal(now)
	if err != nil {
		return err
	}
	_, err = c.Env.Out.Write(data)
	return err
}
