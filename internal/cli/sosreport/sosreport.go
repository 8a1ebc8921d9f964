// Package sosreport implements the commands that collect logs and state for support, and the command that
// prints the space report.
package sosreport

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the sos-report command.
func Command() *cli.Command {
	return &cli.Command{Name: "sos-report", Aliases: []string{"sos"}, Short: "Collects logs and state for support.",
		Sub: []*cli.Command{
			{
				Name:    "create",
				Aliases: []string{"c"},
				Short:   "Writes a report on the controller.",
				Args:    reportArgs,
				Run:     create,
			},
			{Name: "download", Aliases: []string{"dl"}, Short: "Downloads a report.", Args: func(s *args.Spec) {
				reportArgs(s)
				s.Pos("path", "file or directory to write to").Optional()
			}, Run: download},
		}}
}

// SpaceCommand returns the space-reporting command.
func SpaceCommand() *cli.Command {
	return &cli.Command{Name: "space-reporting", Aliases: []string{"spr"}, Short: "Reports used space.",
		Sub: []*cli.Command{{
			Name: "query", Aliases: []string{"qry"}, Short: "Prints the space report.", Args: cli.DeclareFromFile,
			Run: func(ctx context.Context, c *cli.Call) error {
				return cli.Fetch(c, cli.Wrapped,
					func(api *client.Client, o ...client.Option) (client.SpaceReport, error) {
						return api.Controller.SpaceReport(ctx, o...)
					}, nil, func(r client.SpaceReport) error {
						c.Printf("%s\n", r.ReportText)
						return nil
					})
			},
		}}}
}

func reportArgs(s *args.Spec) {
	s.Opt("-s,--since", "only logs newer than this age, such as 1d10h or 3h")
	s.Opt("-n,--nodes", "only these nodes").OneOrMore()
	s.Opt("-r,--resources", "only nodes with these resources").OneOrMore()
	s.Opt("-e,--exclude-nodes", "exclude these nodes").OneOrMore()
	s.Flag("--no-controller", "exclude the controller")
}

func requestOptions(c *cli.Call) ([]client.Option, error) {
	if c.Globals.DryRun {
		return nil, cli.Exitf(cli.ExitArgs, "Error: 'sos-report' does not support --dry-run; nothing was done")
	}
	opts := []client.Option{client.Filter("nodes", c.Args.List("nodes")...),
		client.Filter("rscs", c.Args.List("resources")...),
		client.Filter("exclude", c.Args.List("exclude-nodes")...)}
	if text := c.Args.Str("since"); text != "" {
		since, err := cli.ParseAge(text, c.Env.Now())
		if err != nil {
			return nil, err
		}
		opts = append(opts, client.Query("since", strconv.FormatInt(since, 10)))
	}
	if c.Args.Bool("no-controller") {
		opts = append(opts, client.Query("include-ctrl", "false"))
	}
	return opts, nil
}

func create(ctx context.Context, c *cli.Call) error {
	opts, err := requestOptions(c)
	if err != nil {
		return err
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	return c.ShowChange(api.Controller.SosReport(ctx, opts...))
}

const defaultFileName = "sos-report.tar.gz"

func download(ctx context.Context, c *cli.Call) error {
	opts, err := requestOptions(c)
	if err != nil {
		return err
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	content, name, err := api.Controller.DownloadSosReport(ctx, opts...)
	if err != nil {
		return err
	}
	if name = filepath.Base(name); name == "." || name == "/" {
		name = defaultFileName
	}
	if path := c.Args.Str("path"); path != "" {
		if st, err := os.Stat(path); err == nil && st.IsDir() {
			name = filepath.Join(path, name)
		} else {
			name = path
		}
	}
	// The report may contain sensitive data, so only the owner may read the file.
	if err := os.WriteFile(name, content, 0o600); err != nil {
		return fmt.Errorf("cannot write the report: %w", err)
	}
	c.Printf("File saved to: %s\n", name)
	return nil
}
