package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// Shape selects how --machine-readable prints a response.
type Shape int

// Wrapped prints the response inside an additional array, and Bare prints it unchanged.
const (
	Wrapped Shape = iota
	Bare
)

// Fetch reads a list from the controller or from the --from-file file, and prints it as JSON in
// machine-readable mode, or with show otherwise. legacy converts the list to the v0 output format; if it is
// nil, v0 and v1 are the same.
func Fetch[T any](c *Call, shape Shape, get func(api *client.Client, opts ...client.Option) (T, error),
	legacy func(T) any, show func(T) error) error {
	v, raw, err := Read(c, get)
	if err != nil {
		return err
	}
	if !c.Globals.Machine {
		return show(v)
	}
	if c.Globals.V0 && legacy != nil {
		return c.PrintJSON([]any{legacy(v)})
	}
	if shape == Bare {
		return c.PrintJSON(json.RawMessage(raw))
	}
	return c.PrintJSON([]json.RawMessage{raw})
}

// Read returns a value and its JSON text from the controller or from the --from-file file.
func Read[T any](c *Call, get func(api *client.Client, opts ...client.Option) (T, error)) (T, []byte, error) {
	var v T
	if name := c.Args.Str("from-file"); name != "" {
		raw, err := os.ReadFile(filepath.Clean(name))
		if err != nil {
			return v, nil, fmt.Errorf("cannot read --from-file: %w", err)
		}
		if err := json.Unmarshal(raw, &v); err != nil {
			return v, nil, fmt.Errorf("--from-file %s: %w", name, err)
		}
		return v, raw, nil
	}
	api, err := c.API()
	if err != nil {
		return v, nil, err
	}
	var raw []byte
	v, err = get(api, client.Raw(&raw))
	return v, raw, err
}

// Pastable declares -p.
func Pastable(s *args.Spec) {
	s.Flag("-p,--pastable", "plain output for pasting into emails and tickets")
}

// FromFile declares --from-file.
func FromFile(s *args.Spec) { s.Opt("--from-file", "read the JSON to display from a file") }

// GroupBy declares -g.
func GroupBy(s *args.Spec, columns ...string) {
	s.Opt("-g,--groupby", "columns to sort by").OneOrMore().Choose(columns...).IgnoreCase()
}

// Props declares the server-side filter for properties.
func Props(s *args.Spec) {
	s.Opt("--props", "show only objects with the property KEY or KEY=VALUE").OneOrMore()
}

// ShowProps declares the option that adds property columns. names is "-s,--show-props" or "--show-props".
func ShowProps(s *args.Spec, names string) {
	s.Opt(names, "add a column for a property: KEY or KEY=TITLE").OneOrMore()
}

// PropColumns adds the columns of --show-props to a table.
func (c *Call) PropColumns(t *table.Table) {
	for _, p := range c.Args.List("show-props") {
		key, title, ok := strings.Cut(p, "=")
		if !ok {
			title = key
		}
		t.Columns(title)
	}
}

// PropCells returns the cells for the columns of --show-props.
func (c *Call) PropCells(props map[string]string) []table.Cell {
	var cells []table.Cell
	for _, p := range c.Args.List("show-props") {
		key, _, _ := strings.Cut(p, "=")
		cells = append(cells, table.Text(props[key]))
	}
	return cells
}
