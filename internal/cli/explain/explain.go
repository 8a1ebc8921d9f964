// Package explain implements the command that explains where a resource would be placed, why a resource
// or node is not in its desired state, and what a failure would cause. It only displays the controller's results.
package explain

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/resourcegroup"
)

// Command returns the explain command.
func Command() *cli.Command {
	return &cli.Command{
		Name: "explain", Short: "Explains the state of an object, or where a resource would be placed.",
		Sub: []*cli.Command{placement(), failure(),
			objectCommand("resource", "Explains why a resource is not in its desired state.",
				func(ctx context.Context, api *client.Client, name string) (json.RawMessage, error) {
					return api.Explain.Resource(ctx, name)
				}),
			objectCommand("node", "Explains why a node is not in its desired state.",
				func(ctx context.Context, api *client.Client, name string) (json.RawMessage, error) {
					return api.Explain.Node(ctx, name)
				}),
		},
	}
}

func placement() *cli.Command {
	return &cli.Command{
		Name:  "placement",
		Short: "Explains where a group's next resource would be placed, and why other pools were rejected.",
		Args: func(s *args.Spec) {
			s.Opt("-g,--resource-group", "resource group").WithDefault("DfltRscGrp")
			cli.DeclareSelectOptions(s, "--place-count", "-l,--layer-list", "--providers,--prov")
			s.Pos("volume_sizes", "sizes of the volumes, in GiB unless a unit is given").ZeroOrMore()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			req, err := resourcegroup.SpawnRequest(c)
			if err != nil {
				return err
			}
			// This is a dry run, so the name is only a placeholder.
			req.ResourceDefinitionName = "explain"
			req.Partial = true
			c.Globals.DryRun, c.PlacementOnly = true, true
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.ResourceGroups.Spawn(ctx, c.Args.Str("resource-group"), req, c.Opts()...))
		},
	}
}

func objectCommand(
	kind, short string, get func(context.Context, *client.Client, string) (json.RawMessage, error),
) *cli.Command {
	return &cli.Command{
		Name: kind, Short: short,
		Args: func(s *args.Spec) {
			cli.DeclarePastable(s)
			s.Pos("name", "name of the "+kind)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			raw, err := get(ctx, api, c.Args.Str("name"))
			if err != nil {
				return err
			}
			if c.Globals.MachineReadable {
				return c.PrintJSON(raw)
			}
			return printRows(c, raw)
		},
	}
}

// printRows prints a list of flat JSON objects as a table, with the columns in the order of the objects'
// keys. It prints any other value as JSON.
func printRows(c *cli.Call, raw json.RawMessage) error {
	var list []json.RawMessage
	if json.Unmarshal(raw, &list) != nil {
		return c.PrintJSON(raw)
	}
	if len(list) == 0 {
		c.Printf("No problems found.\n")
		return nil
	}
	var columns []string
	parsed := make([]map[string]any, len(list))
	for i, item := range list {
		if err := json.Unmarshal(item, &parsed[i]); err != nil {
			return c.PrintJSON(raw)
		}
		keys, err := keyOrder(item)
		if err != nil {
			return c.PrintJSON(raw)
		}
		columns = mergeColumns(columns, keys)
	}
	t := c.Table().Fit(c.Env.Width).Columns(columns...)
	for _, row := range parsed {
		var cells []string
		for _, k := range columns {
			cells = append(cells, cellText(row[k]))
		}
		t.TextRow(cells...)
	}
	return t.Render(c.Env.Out)
}

// mergeColumns adds the new keys of a row to columns. Each new key is inserted before the known key that
// follows it in the row.
func mergeColumns(columns, keys []string) []string {
	at := len(columns)
	for _, k := range slices.Backward(keys) {
		if i := slices.Index(columns, k); i >= 0 {
			at = i
			continue
		}
		columns = slices.Insert(columns, at, k)
	}
	return columns
}

// keyOrder returns the keys of a JSON object in their original order.
func keyOrder(raw json.RawMessage) ([]string, error) {
	dec := json.NewDecoder(bytes.NewReader(raw))
	if _, err := dec.Token(); err != nil {
		return nil, fmt.Errorf("invalid row: %w", err)
	}
	var keys []string
	for dec.More() {
		k, err := dec.Token()
		if err != nil {
			return nil, fmt.Errorf("invalid row: %w", err)
		}
		keys = append(keys, fmt.Sprint(k))
		var skip json.RawMessage
		if err := dec.Decode(&skip); err != nil {
			return nil, fmt.Errorf("invalid row: %w", err)
		}
	}
	return keys, nil
}

func cellText(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case []any:
		lines := make([]string, 0, len(v))
		for _, e := range v {
			lines = append(lines, cellText(e))
		}
		return strings.Join(lines, "\n")
	case map[string]any:
		lines := make([]string, 0, len(v))
		for _, k := range slices.Sorted(maps.Keys(v)) {
			lines = append(lines, k+"="+cellText(v[k]))
		}
		return strings.Join(lines, "\n")
	default:
		return fmt.Sprint(v)
	}
}
