package table

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// fallbackWidth is the width at which cells are wrapped if the table cannot fit at all.
const fallbackWidth = 24

// wrapRows wraps the cells of the widest columns until the table fits the requested width.
func (t *Table) wrapRows(rows [][]Cell) [][]Cell {
	widths, _ := t.measure(rows)
	minWidths := t.minColumnWidths(rows)
	available := t.maxWidth - 3*len(widths) - 1
	limit := slices.Max(append([]int{0}, widths...))
	for limit > 0 && totalWidth(widths, minWidths, limit) > available {
		limit--
	}
	if limit == 0 {
		limit = fallbackWidth
	}
	out := make([][]Cell, len(rows))
	for i, r := range rows {
		out[i] = slices.Clone(r)
		for n := range t.headings {
			out[i][n].Text = wrap(r[n].Text, max(limit, minWidths[n]))
		}
	}
	return out
}

// minColumnWidths returns the minimum width of each column, which is that of its heading or its longest word.
func (t *Table) minColumnWidths(rows [][]Cell) []int {
	out := make([]int, len(t.headings))
	for n, h := range t.headings {
		out[n] = utf8.RuneCountInString(h)
		for _, r := range rows {
			for word := range strings.FieldsSeq(r[n].Text) {
				out[n] = max(out[n], utf8.RuneCountInString(word))
			}
		}
	}
	return out
}

// totalWidth returns the sum of the column widths, with each width capped at limit or at the column's longest
// word, whichever is larger.
func totalWidth(widths, minWidths []int, limit int) int {
	sum := 0
	for i, w := range widths {
		sum += min(w, max(limit, minWidths[i]))
	}
	return sum
}

// wrap breaks the lines of text at spaces.
func wrap(text string, width int) string {
	var lines []string
	for line := range strings.SplitSeq(text, "\n") {
		current := ""
		for word := range strings.SplitSeq(line, " ") {
			if current != "" && utf8.RuneCountInString(current)+1+utf8.RuneCountInString(word) > width {
				lines, current = append(lines, current), word
				continue
			}
			if current != "" {
				current += " "
			}
			current += word
		}
		lines = append(lines, current)
	}
	return strings.Join(lines, "\n")
}
