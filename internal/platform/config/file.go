package config

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"
)

// readFile sets the fields from a TOML file. A missing file is not an error.
func (s *settings) readFile(path string) error {
	data, err := s.in.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return Problems{{
			Source:  path,
			Message: fmt.Sprintf("cannot be read: %v", err),
			Fix:     "make it readable for the user that the daemon runs as",
		}}
	}
	// Decode the entire file first to detect syntax errors and duplicate keys.
	var all map[string]any
	if err := toml.Unmarshal(data, &all); err != nil {
		if d, ok := errors.AsType[*toml.DecodeError](err); ok {
			row, col := d.Position()
			return Problems{{
				Source:  fmt.Sprintf("%s:%d:%d", path, row, col),
				Message: strings.TrimPrefix(d.Error(), "toml: "),
				Fix:     "fix the TOML syntax at this position",
			}}
		}
		return Problems{{Source: path, Message: strings.TrimPrefix(err.Error(), "toml: "), Fix: "fix the TOML syntax"}}
	}
	w := walker{settings: s, path: path}
	w.parser.Reset(data)
	w.walkDocument()
	return w.problems.orNil()
}

// walker visits the expressions of a file that is known to be valid TOML. It uses the parser's low-level
// interface to obtain line numbers.
type walker struct {
	settings *settings
	path     string
	parser   unstable.Parser
	problems Problems
}

func (w *walker) walkDocument() {
	prefix, skip := "", false
	for w.parser.NextExpression() {
		e := w.parser.Expression()
		switch e.Kind {
		case unstable.Table:
			prefix, _ = w.key("", e)
			skip = false
		case unstable.ArrayTable:
			key, source := w.key("", e)
			w.problems = append(w.problems, Problem{
				Source:  source,
				Key:     key,
				Message: "is written as an array of tables ([[...]]), which no setting accepts",
				Fix:     "use [" + key + "]",
			})
			skip = true
		case unstable.KeyValue:
			if !skip {
				w.walkKeyValue(prefix, e)
			}
		}
	}
}

// key returns the full dotted key of a node and its position in the file.
func (w *walker) key(prefix string, n *unstable.Node) (key, source string) {
	source = w.path
	var parts []string
	if prefix != "" {
		parts = append(parts, prefix)
	}
	for it := n.Key(); it.Next(); {
		k := it.Node()
		if source == w.path {
			source = fmt.Sprintf("%s:%d", w.path, w.parser.Shape(k.Raw).Start.Line)
		}
		parts = append(parts, string(k.Data))
	}
	return strings.Join(parts, "."), source
}

func (w *walker) walkKeyValue(prefix string, n *unstable.Node) {
	key, source := w.key(prefix, n)
	if n.Value().Kind == unstable.InlineTable {
		for it := n.Value().Children(); it.Next(); {
			w.walkKeyValue(key, it.Node())
		}
		return
	}
	f := w.settings.find(key)
	if f == nil {
		w.problems = append(w.problems, w.settings.unknownKey(key, source))
		return
	}
	text, ok := literalText(f, n.Value())
	if !ok {
		w.problems = append(w.problems, Problem{
			Source:  source,
			Key:     key,
			Message: "has a value of the wrong type",
			Fix:     f.formatHint(),
		})
		return
	}
	if err := f.set(text, source); err != nil {
		w.problems = w.problems.add(err)
	}
}

// literalText returns a TOML value as text and reports whether the field accepts its type. Files written for
// LINSTOR may quote numbers and booleans, and leave a numeric password unquoted.
func literalText(f *field, v *unstable.Node) (string, bool) {
	number := strings.TrimPrefix(strings.ReplaceAll(string(v.Data), "_", ""), "+")
	isNumber := v.Kind == unstable.Integer || v.Kind == unstable.Float
	switch f.ptr.(type) {
	case *bool:
		text := strings.ToLower(string(v.Data))
		return text, text == "true" || text == "false"
	case *int:
		return strings.TrimSuffix(number, ".0"), isNumber || v.Kind == unstable.String
	case *[]string:
		var items []string
		for it := v.Children(); it.Next(); {
			if it.Node().Kind != unstable.String {
				return "", false
			}
			items = append(items, string(it.Node().Data))
		}
		return formatList(items), v.Kind == unstable.Array
	default:
		if isNumber || v.Kind == unstable.Bool {
			return number, f.check == nil // only free-form text
		}
		return string(v.Data), v.Kind == unstable.String
	}
}

func (ps Problems) add(err error) Problems {
	var p Problem
	var many Problems
	switch {
	case errors.As(err, &p):
		return append(ps, p)
	case errors.As(err, &many):
		return append(ps, many...)
	case err != nil:
		return append(ps, Problem{Message: err.Error()})
	}
	return ps
}
