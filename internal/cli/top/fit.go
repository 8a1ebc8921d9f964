package top

import (
	"slices"
	"unicode/utf8"
)

const minNameWidth = 14

// fit shortens the names and omits columns until the table fits the width, because a clipped number is a wrong one.
func fit(rows [][]string, width int) [][]string {
	last := len(rows[0]) - 1
	if rows[0][last] == "Claim" && columnWidth(rows[1:], last) == 0 {
		deleteColumn(rows, last)
	}
	for len(rows[0]) > 1 && min(columnWidth(rows, 0), minNameWidth)+widthAfterName(rows) > width {
		x := slices.IndexFunc(rows[0], func(title string) bool { return title == "Queue" || title == "Busy" })
		if x < 0 {
			x = len(rows[0]) - 1
		}
		deleteColumn(rows, x)
	}
	room := max(width-widthAfterName(rows), minNameWidth)
	for _, row := range rows {
		if name := []rune(row[0]); len(name) > room {
			row[0] = string(name[:room-4]) + "…" + string(name[len(name)-3:])
		}
	}
	return rows
}

func deleteColumn(rows [][]string, x int) {
	for y, row := range rows {
		rows[y] = slices.Delete(row, x, x+1)
	}
}

func columnWidth(rows [][]string, x int) (width int) {
	for _, row := range rows {
		width = max(width, utf8.RuneCountInString(row[x]))
	}
	return width
}

func widthAfterName(rows [][]string) (width int) {
	for x := 1; x < len(rows[0]); x++ {
		width += 1 + columnWidth(rows, x)
	}
	return width + 1
}
