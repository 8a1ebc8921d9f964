// Package errorreport implements the commands that list, show and delete error reports.
package errorreport

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the error-reports command.
func Command() *cli.Command {
	return &cli.Command{
		Name:    "error-reports",
		Aliases: []string{"err"},
		Short:   "Shows the error reports of the controller and the satellites.",
		Sub:     []*cli.Command{list(), show(), remove()},
	}
}

func list() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the error reports.",
		Args: func(s *args.Spec) {
			s.Opt("-s,--since", "only reports newer than this age, such as 1d10h or 3h")
			s.Opt("-t,--to", "only reports up to the end of this day (YYYY-MM-DD)")
			s.Opt("-n,--nodes", "only reports from these nodes").OneOrMore()
			s.Opt("--report-id", "only these reports").OneOrMore()
			s.Flag("-f,--full", "add columns with the source location and the version")
			cli.DeclarePastable(s)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			reports, raw, err := readReports(ctx, c)
			if err != nil {
				return err
			}
			if c.Globals.MachineReadable && c.Globals.OutputV0 {
				return c.PrintJSON(toLegacy(reports))
			}
			if c.Globals.MachineReadable {
				return c.PrintJSON(raw)
			}
			return showList(c, reports)
		},
	}
}

// legacyReport is a report in the v0 output format, which has the node under the key node_names.
type legacyReport struct {
	v1.ErrorReport
	// HiddenNodeName stays empty. It shadows the embedded report's node_name key, which the v0 format does not have.
	HiddenNodeName string `json:"node_name,omitempty"`
	NodeName       string `json:"node_names"`
}

func toLegacy(reports []v1.ErrorReport) []legacyReport {
	out := []legacyReport{}
	for _, r := range reports {
		out = append(out, legacyReport{ErrorReport: r, NodeName: r.NodeName})
	}
	return out
}

// readReports lists the reports. It sends one request per node, because the endpoint accepts only one node.
func readReports(ctx context.Context, c *cli.Call) ([]v1.ErrorReport, []json.RawMessage, error) {
	opts := []client.Option{client.Query("withContent", "False")}
	if text := c.Args.Str("since"); text != "" {
		since, err := cli.ParseAge(text, c.Env.Now())
		if err != nil {
			return nil, nil, err
		}
		opts = append(opts, client.Query("since", strconv.FormatInt(since, 10)))
	}
	if text := c.Args.Str("to"); text != "" {
		to, err := cli.ParseEndOfDay(text)
		if err != nil {
			return nil, nil, err
		}
		opts = append(opts, client.Query("to", strconv.FormatInt(to, 10)))
	}
	api, err := c.API()
	if err != nil {
		return nil, nil, err
	}
	nodes := c.Args.List("nodes")
	if len(nodes) == 0 {
		nodes = []string{""}
	}
	var reports []v1.ErrorReport
	raw := []json.RawMessage{}
	for _, n := range nodes {
		o := append([]client.Option{}, opts...)
		if n != "" {
			o = append(o, client.Query("node", n))
		}
		var text []byte
		list, err := api.ErrorReports.List(ctx, append(o, client.Raw(&text))...)
		if err != nil {
			return nil, nil, err
		}
		var raws []json.RawMessage
		if err := json.Unmarshal(text, &raws); err != nil {
			return nil, nil, fmt.Errorf("cannot decode the error reports: %w", err)
		}
		for i, r := range list {
			if ids := c.Args.List("report-id"); len(ids) > 0 && !cli.HasFlag(ids, reportID(r)) {
				continue
			}
			reports, raw = append(reports, r), append(raw, raws[i])
		}
	}
	return reports, raw, nil
}

// reportID returns the report's ID, which is its file name without the prefix and the extension.
func reportID(r v1.ErrorReport) string {
	return strings.TrimSuffix(strings.TrimPrefix(r.Filename, "ErrorReport-"), ".log")
}

const maxExceptionRunes = 60

func exceptionText(r v1.ErrorReport) string {
	if r.Exception == "" {
		return r.ExceptionMessage
	}
	msg := r.ExceptionMessage
	if runes := []rune(msg); len(runes) > maxExceptionRunes {
		msg = string(runes[:maxExceptionRunes-3]) + "..."
	}
	if msg == "" {
		return r.Exception
	}
	return r.Exception + ": " + msg
}

func showList(c *cli.Call, reports []v1.ErrorReport) error {
	t := c.Table().Columns("Id", "Datetime", "Node", "Exception")
	full := c.Args.Bool("full")
	if full {
		t.Columns("Location", "Version")
	}
	for _, r := range reports {
		module := "S|"
		if strings.EqualFold(r.Module, "CONTROLLER") {
			module = "C|"
		}
		cells := []string{reportID(r), cli.FormatDate(r.ErrorTime), module + r.NodeName, exceptionText(r)}
		if full {
			location := ""
			if r.OriginFile != "" {
				location = fmt.Sprintf("%s:%d", r.OriginFile, r.OriginLine)
			}
			cells = append(cells, location, r.Version)
		}
		t.TextRow(cells...)
	}
	return t.Render(c.Env.Out)
}

func show() *cli.Command {
	return &cli.Command{
		Name: "show", Aliases: []string{"s"}, Short: "Prints error reports.",
		Args: func(s *args.Spec) { s.Pos("report_id", "IDs of the reports").OneOrMore() },
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			var all []v1.ErrorReport
			for _, name := range c.Args.List("report_id") {
				r, err := api.ErrorReports.Get(ctx, name)
				if c.Globals.Curl {
					continue
				}
				if client.IsNotFound(err) {
					return cli.Exitf(cli.ExitNotFound,
						"Error report '%s' not found on controller; run 'error-reports list' to see the existing "+
							"reports.", name)
				}
				if err != nil {
					return err
				}
				all = append(all, r)
				if !c.Globals.MachineReadable {
					c.Printf("%s\n", r.Text)
				}
			}
			if c.Globals.MachineReadable && !c.Globals.Curl {
				return c.PrintJSON(all)
			}
			return nil
		},
	}
}

func remove() *cli.Command {
	return &cli.Command{
		Name: "delete", Aliases: []string{"d"}, Short: "Deletes error reports.",
		Args: func(s *args.Spec) {
			s.Opt("--nodes", "only reports from these nodes").OneOrMore()
			s.Opt("--since", "only reports newer than this age or date")
			s.Opt("--to", "only reports older than this age or date")
			s.Opt("--exception", "only reports with this exception")
			s.Pos("id", "IDs of the reports").ZeroOrMore()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			d := v1.ErrorReportDelete{Nodes: c.Args.List("nodes"), Exception: c.Args.Str("exception")}
			for dest, dst := range map[string]*int64{"since": &d.Since, "to": &d.To} {
				if text := c.Args.Str(dest); text != "" {
					ms, err := cli.ParseAgeOrDate(text, c.Env.Now())
					if err != nil {
						return err
					}
					*dst = ms
				}
			}
			for _, name := range c.Args.List("id") {
				d.IDs = append(d.IDs, strings.TrimSuffix(strings.TrimPrefix(name, "ErrorReport-"), ".log"))
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.ErrorReports.Delete(ctx, d, c.Opts()...))
		},
	}
}
