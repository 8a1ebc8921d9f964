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

// Command returns the apply command, which makes the cluster match a file.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "apply",
		Short: "Creates and changes objects to match a file. Shows the differences first, and never deletes anything.",
		Args: func(s *args.Spec) {
			s.Opt("-f,--file", "YAML or JSON file, or '-' for standard input").Require()
		},
		Run: run,
	}
}

// ExportCommand returns the export command, which writes the cluster configuration as a file.
func ExportCommand() *cli.Command {
	return &cli.Command{
		Name: "export", Short: "Writes the cluster configuration, without secrets, as a file for 'apply'.",
		Run: export,
	}
}

func run(ctx context.Context, c *cli.Call) error {
	want, err := load(c.Env.In, c.Args.Str("file"))
	if err != nil {
		return fmt.Errorf("%s: %w", c.Args.Str("file"), err)
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	have, err := readCluster(ctx, api)
	if err != nil {
		return err
	}
	d := compare(want, have)
	if d.err != nil {
		return d.err
	}
	showDifference(c, d)
	if c.Globals.DryRun {
		c.Printf("%s\n", c.Paint("DRY RUN: nothing was changed", table.Yellow))
		return nil
	}
	return d.execute(ctx, c, api)
}

func load(in io.Reader, name string) (Cluster, error) {
	var data []byte
	var err error
	if name == "-" {
		data, err = io.ReadAll(in)
	} else {
		data, err = os.ReadFile(name)
	}
	if err != nil {
		return Cluster{}, err
	}
	return Parse(data)
}

func showDifference(c *cli.Call, d difference) {
	if len(d.steps) == 0 {
		c.Printf("The cluster already matches the file.\n")
	}
	for _, s := range d.steps {
		c.Printf("%s\n", s.summary)
		for _, line := range s.details {
			c.Printf("    %s\n", line)
		}
	}
	if len(d.drift) > 0 {
		c.Printf("Left unchanged:\n    %s\n", strings.Join(d.drift, "\n    "))
	}
}

// execute runs the steps and stops at the first failure. Repeating the command resumes from there, because it
// compares the cluster again.
func (d *difference) execute(ctx context.Context, c *cli.Call, api *client.Client) error {
	for i, s := range d.steps {
		if err := c.ShowChange(s.run(ctx, api)); err != nil {
			fmt.Fprintf(c.Env.Err, "Failed to %s. %d of %d steps are done; run the same command again to continue.\n",
				s.summary, i, len(d.steps))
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
	current, err := readCluster(ctx, api)
	if err != nil {
		return err
	}
	propsInfo, err := api.Controller.AllPropertiesInfo(ctx)
	if err != nil {
		return err
	}
	if lines := append(listOmissions(ctx, api, current), current.removeUnsettableProps(propsInfo)...); len(lines) > 0 {
		fmt.Fprintf(c.Env.Err, "Not exported:\n    %s\n", strings.Join(lines, "\n    "))
	}
	if c.Globals.MachineReadable {
		return c.PrintJSON(current)
	}
	data, err := yaml.Marshal(current)
	if err != nil {
		return err
	}
	_, err = c.Env.Out.Write(data)
	return err
}
