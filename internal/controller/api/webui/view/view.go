// Package view writes pages as HTML. It has the templates, the style and the script,
// and knows nothing of the cluster: what is shown comes from package page.
package view

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"path"
	"strings"
	"time"
	"unicode"

	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/page"
)

// Names with a leading underscore are left out unless all are asked for.
//
//go:embed all:html static
var files embed.FS

// Files are the templates and what pages load, in the folders html and static.
func Files() fs.FS { return files }

// Templates are the pages by name.
type Templates struct {
	pages map[string]*template.Template
}

// New reads the templates among files; version is that of the static ones, for their
// addresses.
func New(files fs.FS, version string) (*Templates, error) {
	base, err := template.New("").Funcs(funcs(version)).ParseFS(files, "html/_*.html")
	if err != nil {
		return nil, fmt.Errorf("read the common templates: %w", err)
	}
	names, err := fs.Glob(files, "html/[a-z]*.html")
	if err != nil {
		return nil, fmt.Errorf("list the templates: %w", err)
	}
	t := &Templates{pages: map[string]*template.Template{}}
	for _, n := range names {
		own, err := base.Clone()
		if err == nil {
			own, err = own.ParseFS(files, n)
		}
		if err != nil {
			return nil, fmt.Errorf("read template %s: %w", n, err)
		}
		t.pages[strings.TrimSuffix(path.Base(n), ".html")] = own
	}
	return t, nil
}

// Render writes a page.
func (t *Templates) Render(name string, f page.Frame) ([]byte, error) {
	own, ok := t.pages[name]
	if !ok {
		return nil, fmt.Errorf("there is no page %q", name)
	}
	var out bytes.Buffer
	if err := own.ExecuteTemplate(&out, "frame", f); err != nil {
		return nil, fmt.Errorf("write page %q: %w", name, err)
	}
	html := bytes.Map(visible, out.Bytes())
	if f.Reader {
		return withoutActions(html), nil
	}
	return html, nil
}

// visible replaces the characters by which a text from outside could hide or reorder what a page says.
func visible(r rune) rune {
	if unicode.IsControl(r) && !unicode.IsSpace(r) || r > unicode.MaxASCII && unicode.Is(unicode.Bidi_Control, r) {
		return unicode.ReplacementChar
	}
	return r
}

// withoutActions leaves the ways to change something on a page, and switches them off: whoever may
// not change anything learns what others can do here, and why it is not for them.
func withoutActions(page []byte) []byte {
	const why = ` title="You may look, and not change anything." `
	page = bytes.ReplaceAll(page, []byte(` href="/do/`), []byte(` role="link" aria-disabled="true"`+why+`data-to="/do/`))
	return bytes.ReplaceAll(page, []byte(` formaction="/do/`), []byte(` disabled`+why+`data-to="/do/`))
}

func funcs(version string) template.FuncMap {
	return template.FuncMap{
		"static":  func(name string) string { return "/web/" + name + "?v=" + version },
		"nav":     page.Nav,
		"size":    page.Size,
		"count":   page.Count,
		"number":  page.Number,
		"and":     page.And,
		"span":    page.Span,
		"percent": func(p float64) string { return fmt.Sprintf("%.0f", p) },
		"exact":   func(kib int64) string { return page.Number(int(kib)) + " KiB" },
		"moment":  moment,
		"dict":    dict,
	}
}

// stamp is a point in time and how long ago it was.
type stamp struct {
	ISO, Ago, UTC string
}

func moment(now, at time.Time) stamp {
	return stamp{ISO: at.UTC().Format(time.RFC3339), Ago: page.Span(now.Sub(at)), UTC: at.UTC().Format("2006-01-02 15:04:05 UTC")}
}

// dict gives a template several values.
func dict(pairs ...any) (map[string]any, error) {
	if len(pairs)%2 != 0 {
		return nil, fmt.Errorf("dict takes pairs, not %d values", len(pairs))
	}
	out := map[string]any{}
	for i := 0; i < len(pairs); i += 2 {
		key, ok := pairs[i].(string)
		if !ok {
			return nil, fmt.Errorf("dict takes names as keys, not %v", pairs[i])
		}
		out[key] = pairs[i+1]
	}
	return out, nil
}
