// Command site renders the documentation as HTML pages for offline reading:
//
//	site README DOCS OUT
package main

import (
	"bytes"
	"errors"
	"fmt"
	"html/template"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/parser"
)

// page is one rendered document.
type page struct {
	// Path is the slash-separated path within the site. Section is the title of the page's directory.
	Path, Title, Section string
	Body                 template.HTML
	// Root is the relative path from the page to the root of the site.
	Root string
	All  []*page
}

// sections returns the menu title of each documentation directory.
func sections() map[string]string {
	return map[string]string{".": "Reference", "howto": "How to", "design": "Explanation", "adr": "Decisions"}
}

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: site README DOCS OUT")
		os.Exit(2)
	}
	if err := build(os.Args[1], os.Args[2], os.Args[3]); err != nil {
		fmt.Fprintln(os.Stderr, "site:", err)
		os.Exit(1)
	}
}

func build(readme, docs, out string) error {
	md := goldmark.New(goldmark.WithExtensions(extension.Table), goldmark.WithParserOptions(parser.WithAutoHeadingID()))
	first, err := render(md, readme, "index.html", "Start")
	if err != nil {
		return err
	}
	// The README is rendered into the same directory as the documents, so its links lose the docs/ prefix.
	first.Body = template.HTML(strings.ReplaceAll(string(first.Body), `href="docs/`,
		`href="`)) //nolint:gosec // our own document
	pages, err := renderAll(md, docs)
	if err != nil {
		return err
	}
	pages = append([]*page{first}, pages...)
	t, err := template.New("page").Parse(layout)
	if err != nil {
		return err
	}
	for _, p := range pages {
		p.All = pages
		var text bytes.Buffer
		err := t.Execute(&text, p)
		if err == nil {
			err = write(filepath.Join(out, filepath.FromSlash(p.Path)), text.Bytes())
		}
		if err != nil {
			return fmt.Errorf("%s: %w", p.Path, err)
		}
	}
	return nil
}

func write(path string, data []byte) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, data, 0o644))
}

// markdownLink matches relative links to other documents, which are rewritten to point to their pages.
// External links are left unchanged.
var markdownLink = regexp.MustCompile(`(href="[^":]*)\.md([#"])`)

// render converts one document to a page.
func render(md goldmark.Markdown, path, name, section string) (*page, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var html bytes.Buffer
	if err := md.Convert(text, &html); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	title, _, _ := strings.Cut(strings.TrimPrefix(string(text), "# "), "\n")
	return &page{
		Path:    name,
		Title:   title,
		Section: section,
		Root:    strings.Repeat("../", strings.Count(name, "/")),
		Body:    template.HTML(markdownLink.ReplaceAllString(html.String(), "$1.html$2")),
	}, nil //nolint:gosec // our own documents
}

// renderAll renders all documents under a directory, in menu order.
func renderAll(md goldmark.Markdown, docs string) ([]*page, error) {
	var out []*page
	err := filepath.WalkDir(docs, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || filepath.Ext(path) != ".md" {
			return err
		}
		name, err := filepath.Rel(docs, path)
		if err != nil {
			return err
		}
		name = filepath.ToSlash(name)
		p, err := render(md, path, strings.TrimSuffix(name, ".md")+".html",
			sections()[filepath.ToSlash(filepath.Dir(name))])
		out = append(out, p)
		return err
	})
	order := []string{"How to", "Explanation", "Reference", "Decisions"}
	slices.SortStableFunc(out, func(a, b *page) int {
		return slices.Index(order, a.Section) - slices.Index(order, b.Section)
	})
	return out, err
}

const layout = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>{{.Title}} – Holdfast</title>
<style>
:root { color-scheme: light dark; --line: light-dark(#d8dce2, #3a4048); --soft: light-dark(#f4f6f8, #1e2227); --link: light-dark(#0b5cad, #7db8ff) }
body { margin: 0; font: 16px/1.55 system-ui, sans-serif; display: grid; grid-template-columns: 17rem minmax(0, 1fr) }
nav { padding: 1.5rem 1rem; border-right: 1px solid var(--line); font-size: .9rem; height: 100vh; overflow: auto; position: sticky; top: 0; box-sizing: border-box }
nav b { display: block; margin: 1rem 0 .3rem } nav a { display: block; padding: .15rem 0; text-decoration: none } nav a[aria-current] { font-weight: 600 }
main { padding: 1.5rem 2rem 4rem; max-width: 50rem } a { color: var(--link) }
pre { background: var(--soft); padding: .8rem 1rem; overflow: auto; border-radius: 6px } code { font: .88em ui-monospace, monospace }
table { border-collapse: collapse; display: block; overflow: auto } td, th { border-bottom: 1px solid var(--line); padding: .35rem .9rem .35rem 0; text-align: left; vertical-align: top }
@media (max-width: 50rem) { body { display: block } nav { height: auto; position: static; border: 0 } }
</style>
<nav aria-label="All pages">{{$here := .}}{{$last := ""}}{{range .All}}{{if ne .Section $last}}<b>{{.Section}}</b>{{$last = .Section}}{{end}}<a href="{{$here.Root}}{{.Path}}"{{if eq .Path $here.Path}} aria-current="page"{{end}}>{{.Title}}</a>{{end}}</nav>
<main>{{.Body}}</main>
</html>
`
