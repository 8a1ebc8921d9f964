// Package table renders the CLI's tables. It supports UTF-8 and ASCII borders, colored and multi-line cells,
// right-aligned columns and natural sort order.
//
// Invariant: the output depends only on the rows and the options.
package table

import (
	"io"
	"slices"
	"strings"
	"unicode/utf8"
)

// Color is an ANSI escape sequence. The empty Color means no color.
type Color string

// The colors that tables use.
const (
	None     Color = ""
	DarkPink Color = "\x1b[0;35m"
	Green    Color = "\x1b[0;32m"
	DarkBlue Color = "\x1b[0;34m"
	Red      Color = "\x1b[1;31m"
	Lime     Color = "\x1b[1;32m"
	Yellow   Color = "\x1b[1;33m"
	Blue     Color = "\x1b[1;34m"
	Pink     Color = "\x1b[1;35m"
)

const reset = "\x1b[0m"

// Paint returns text in the given color if enabled is true.
func Paint(text string, color Color, enabled bool) string {
	if !enabled || color == None {
		return text
	}
	return string(color) + text + reset
}

// Cell is one field of a row. Its text may span several lines.
type Cell struct {
	Text  string
	Color Color
}

// Text returns a cell without color.
func Text(s string) Cell { return Cell{Text: s} }

// Colored returns a colored cell.
func Colored(s string, c Color) Cell { return Cell{Text: s, Color: c} }

// Options controls how a table is rendered.
type Options struct {
	UTF8  bool
	Color bool
}

// Table collects rows.
type Table struct {
	opts         Options
	headings     []string
	rightAligned []bool
	rows         [][]Cell
	sortColumns  []int
	sorted       bool
	maxWidth     int
}

// New returns an empty table.
func New(opts Options) *Table { return &Table{opts: opts} }

// Columns adds left-aligned columns.
func (t *Table) Columns(names ...string) *Table {
	for _, n := range names {
		t.headings = append(t.headings, strings.ReplaceAll(n, "_", " "))
		t.rightAligned = append(t.rightAligned, false)
	}
	return t
}

// RightColumns adds right-aligned columns.
func (t *Table) RightColumns(names ...string) *Table {
	t.Columns(names...)
	for i := range names {
		t.rightAligned[len(t.rightAligned)-1-i] = true
	}
	return t
}

// GroupBy sorts the rows by the named columns, in natural order. Names are case-insensitive, and unknown
// names are ignored. The default is the first column.
func (t *Table) GroupBy(names ...string) *Table {
	t.sorted, t.sortColumns = true, nil
	for _, n := range names {
		n = strings.ReplaceAll(n, "_", " ")
		for i, h := range t.headings {
			if strings.EqualFold(h, n) || strings.EqualFold(strings.ReplaceAll(h, " ", ""), n) {
				t.sortColumns = append(t.sortColumns, i)
				break
			}
		}
	}
	if len(t.sortColumns) == 0 {
		t.sortColumns = []int{0}
	}
	return t
}

// Fit wraps long cells at spaces so that the table is at most width characters wide. If words are too long
// for that, the table is as narrow as they allow.
func (t *Table) Fit(width int) *Table {
	t.maxWidth = width
	return t
}

// Row adds a row. Missing cells are left empty.
func (t *Table) Row(cells ...Cell) {
	for len(cells) < len(t.headings) {
		cells = append(cells, Cell{})
	}
	t.rows = append(t.rows, cells)
}

// TextRow adds a row without colors.
func (t *Table) TextRow(texts ...string) {
	cells := make([]Cell, len(texts))
	for i, s := range texts {
		cells[i].Text = s
	}
	t.Row(cells...)
}

// Len returns the number of rows.
func (t *Table) Len() int { return len(t.rows) }

type frame struct {
	topLeft, topRight, line, sep       string
	headLeft, headRight, headLine      string
	rowLeft, rowRight, rowLine         string
	bottomLeft, bottomRight, bottomRow string
}

var (
	ascii = frame{"+", "+", "-", "|", "|", "|", "=", "|", "|", "-", "+", "+", "-"}
	utf   = frame{"╭", "╮", "─", "┊", "╞", "╡", "═", "╞", "╡", "┄", "╰", "╯", "─"}
)

// Render writes the table.
func (t *Table) Render(w io.Writer) error {
	rows := t.rows
	if t.sorted {
		rows = t.sortedRows()
	}
	if t.maxWidth > 0 {
		rows = t.wrapRows(rows)
	}
	f := ascii
	if t.opts.UTF8 {
		f = utf
	}
	widths, multiline := t.measure(rows)
	inner := len(widths)*3 - 1
	for _, n := range widths {
		inner += n
	}
	var b strings.Builder
	drawLine := func(left, line, right string) {
		b.WriteString(left + strings.Repeat(line, inner) + right + "\n")
	}
	drawLine(f.topLeft, f.line, f.topRight)
	heads := make([]Cell, len(t.headings))
	for i, h := range t.headings {
		heads[i].Text = h
	}
	t.writeRow(&b, f, heads, widths)
	drawLine(f.headLeft, f.headLine, f.headRight)
	for i, r := range rows {
		if multiline && i > 0 {
			drawLine(f.rowLeft, f.rowLine, f.rowRight)
		}
		t.writeRow(&b, f, r, widths)
	}
	drawLine(f.bottomLeft, f.bottomRow, f.bottomRight)
	_, err := io.WriteString(w, b.String())
	return err
}

func (t *Table) measure(rows [][]Cell) (widths []int, multiline bool) {
	widths = make([]int, len(t.headings))
	for i, h := range t.headings {
		widths[i] = utf8.RuneCountInString(h)
	}
	for _, r := range rows {
		for i := range t.headings {
			for n, line := range strings.Split(r[i].Text, "\n") {
				widths[i] = max(widths[i], utf8.RuneCountInString(line))
				multiline = multiline || n > 0
			}
		}
	}
	return widths, multiline
}

func (t *Table) writeRow(b *strings.Builder, f frame, cells []Cell, widths []int) {
	lines := make([][]string, len(widths))
	height := 1
	for i := range widths {
		lines[i] = strings.Split(cells[i].Text, "\n")
		height = max(height, len(lines[i]))
	}
	for n := range height {
		b.WriteString(f.sep)
		for i, width := range widths {
			text := ""
			if n < len(lines[i]) {
				text = lines[i][n]
			}
			pad := strings.Repeat(" ", width-utf8.RuneCountInString(text))
			if t.rightAligned[i] {
				text = pad + text
			} else {
				text += pad
			}
			b.WriteString(" " + Paint(text, cells[i].Color, t.opts.Color) + " " + f.sep)
		}
		b.WriteString("\n")
	}
}

func (t *Table) sortedRows() [][]Cell {
	rows := slices.Clone(t.rows)
	slices.SortStableFunc(rows, func(a, b []Cell) int {
		for _, i := range t.sortColumns {
			if d := CompareNatural(a[i].Text, b[i].Text); d != 0 {
				return d
			}
		}
		return 0
	})
	return rows
}
