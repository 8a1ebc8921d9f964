// Package view renders pages as HTML. It contains the templates, the style sheet and the scripts. It knows
// nothing about the cluster; all content comes from package page.
package view

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"path"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/page"
)

// The "all:" prefix is required to embed files whose names start with an underscore.
//
//go:embed all:html static
var files embed.FS

// Files returns the embedded templates and static files, in the directories html and static.
func Files() fs.FS { return files }

// Templates holds the page templates by name.
type Templates struct {
	pages map[string]func() (*template.Template, error)
}

// New returns the templates in files. Each is parsed on first use, because it needs its own copy of the shared
// templates. The version is appended to the URLs of static files.
func New(files fs.FS, version string) (*Templates, error) {
	names, err := fs.Glob(files, "html/[a-z]*.html")
	if err != nil {
		return nil, fmt.Errorf("cannot list the templates: %w", err)
	}
	t := &Templates{pages: map[string]func() (*template.Template, error){}}
	for _, n := range names {
		t.pages[strings.TrimSuffix(path.Base(n), ".html")] = sync.OnceValues(func() (*template.Template, error) {
			return template.New("").Funcs(funcs(version)).ParseFS(files, "html/_*.html", n)
		})
	}
	return t, nil
}

// Render renders the named page.
func (t *Templates) Render(name string, f page.Frame) ([]byte, error) {
	parse, ok := t.pages[name]
	if !ok {
		return nil, fmt.Errorf("unknown page %q", name)
	}
	tmpl, err := parse()
	if err != nil {
		return nil, fmt.Errorf("cannot parse template %q: %w", name, err)
	}
	var out bytes.Buffer
	if err := tmpl.ExecuteTemplate(&out, "frame", f); err != nil {
		return nil, fmt.Errorf("cannot render page %q: %w", name, err)
	}
	html := bytes.Map(replaceInvisible, out.Bytes())
	if f.ReadOnly {
		return disableActions(html), nil
	}
	return html, nil
}

// replaceInvisible replaces the characters with which untrusted text could hide or reorder the content of a
// page.
func replaceInvisible(r rune) rune {
	isControl := unicode.IsControl(r) && !unicode.IsSpace(r)
	isBidi := r > unicode.MaxASCII && unicode.Is(unicode.Bidi_Control, r)
	if isControl || isBidi {
		return unicode.ReplacementChar
	}
	return r
}

// disableActions disables the links and buttons that start actions but leaves them on the page, so that a
// read-only user sees which actions exist and why they are unavailable.
func disableActions(page []byte) []byte {
	const tooltip = ` title="You have read-only access." `
	page = bytes.ReplaceAll(page, []byte(` href="/do/`),
		[]byte(` role="link" aria-disabled="true"`+tooltip+`data-to="/do/`))
	return bytes.ReplaceAll(page, []byte(` formaction="/do/`), []byte(` disabled`+tooltip+`data-to="/do/`))
}

func funcs(version string) template.FuncMap {
	return template.FuncMap{
		"static":   func(name string) string { return "/web/" + name + "?v=" + version },
		"nav":      page.Nav,
		"size":     page.FormatSize,
		"count":    page.FormatCount,
		"number":   page.FormatNumber,
		"and":      page.JoinWithAnd, // replaces the built-in function of that name
		"span":     page.FormatDuration,
		"percent":  func(p float64) string { return fmt.Sprintf("%.0f", p) },
		"exact":    func(kib int64) string { return page.FormatNumber(int(kib)) + " KiB" },
		"moment":   newTimestamp,
		"rates":    page.FormatRates,
		"millis":   time.UnixMilli,
		"dict":     dict,
		"commands": page.WithProgramName,
	}
}

// timestamp is a point in time, formatted both as an absolute time and as an age.
type timestamp struct {
	ISO, Ago, UTC string
}

func newTimestamp(now, at time.Time) timestamp {
	return timestamp{
		ISO: at.UTC().Format(time.RFC3339),
		Ago: page.FormatDuration(now.Sub(at)),
		UTC: at.UTC().Format("2006-01-02 15:04:05 UTC"),
	}
}

// dict builds a map from key-value pairs, to pass several values to a template.
func dict(pairs ...any) (map[string]any, error) {
	if len(pairs)%2 != 0 {
		return nil, fmt.Errorf("dict requires key-value pairs, got %d values", len(pairs))
	}
	out := map[string]any{}
	for i := 0; i < len(pairs); i += 2 {
		key, ok := pairs[i].(string)
		if !ok {
			return nil, fmt.Errorf("dict requires string keys, got %v", pairs[i])
		}
		out[key] = pairs[i+1]
	}
	return out, nil
}
