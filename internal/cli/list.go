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

// JSONShape selects how --machine-readable prints a response.
type JSONShape int

// Wrapped prints the response inside an additional array, and Bare prints it unchanged.
const (
	Wrapped JSONShape = iota
	Bare
)

// Fetch reads a list from the controller, or from the file named by --from-file, and prints it. It prints
// JSON in machine-readable mode, and calls show otherwise. legacy converts the list to the v0 output format;
// if it is nil, v0 and v1 are the same.
func Fetch[T any](c *Call, shape JSONShape, get func(api *client.Client, opts ...client.Option) (T, error),
	legacy func(T) any, show func(T) error) error {
	v, raw, err := Read(c, get)
	if err != nil {
		return err
	}
	if !c.Globals.MachineReadable {
		return show(v)
	}
	if c.Globals.OutputV0 && legacy != nil {
		return c.PrintJSON([]any{legacy(v)})
	}
	if shape == Bare || c.App.report != nil {
		return c.PrintJSON(json.RawMessage(raw))
	}
	return c.PrintJSON([]json.RawMessage{raw})
}

// Read returns a value and its JSON text from the controller, or from the file named by --from-file.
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

// DeclarePastable declares --pastable.
func DeclarePastable(s *args.Spec) {
	s.Flag("-p,--pastable", "plain output for pasting into emails and tickets")
}

// DeclareFromFile declares --from-file.
func DeclareFromFile(s *args.Spec) { s.Opt("--from-file", "read the JSON to display from a file") }

// DeclareGroupBy declares --groupby.
func DeclareGroupBy(s *args.Spec, columns ...string) {
	s.Opt("-g,--groupby", "columns to sort by").OneOrMore().Choose(columns...).IgnoreCase()
}

// DeclarePropsFilter declares --props, which makes the controller filter a list by properties.
func DeclarePropsFilter(s *args.Spec) {
	s.Opt("--props", "show only objects with the property KEY or KEY=VALUE").OneOrMore()
}

// DeclareShowProps declares the option that adds property columns. names is "-s,--show-props" or "--show-props".
func DeclareShowProps(s *args.Spec, names string) {
	s.Opt(names, "add a column for a property: KEY or KEY=TITLE").OneOrMore()
}

// AddPropColumns adds the columns of --show-props to a table.
func (c *Call) AddPropColumns(t *table.Table) {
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
