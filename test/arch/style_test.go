package arch_test

import (
	"go/ast"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

const (
	maxColumns = 120
	tabWidth   = 4
)

// TestLineLength checks every line that can be wrapped. Struct tags, multi-line raw strings and
// directives for tools cannot.
func TestLineLength(t *testing.T) {
	for _, s := range sources(t) {
		data, err := os.ReadFile(filepath.Join(root, s.path))
		if err != nil {
			t.Fatal(err)
		}
		exempt := unwrappableLines(s)
		for i, line := range strings.Split(string(data), "\n") {
			columns := utf8.RuneCountInString(line) + (tabWidth-1)*strings.Count(line, "\t")
			if columns > maxColumns && !exempt[i+1] {
				t.Errorf("%s:%d: %d columns, more than %d; wrap the line", s.path, i+1, columns, maxColumns)
			}
		}
	}
}

func unwrappableLines(s source) map[int]bool {
	lines := map[int]bool{}
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field:
			if n.Tag != nil {
				lines[s.line(n.Tag)] = true
			}
		case *ast.BasicLit:
			if breaks := strings.Count(n.Value, "\n"); breaks > 0 {
				for i := range breaks + 1 {
					lines[s.line(n)+i] = true
				}
			}
		}
		return true
	})
	for _, group := range s.file.Comments {
		for _, c := range group.List {
			if strings.HasPrefix(c.Text, "// +") || strings.HasPrefix(c.Text, "//go:") {
				lines[s.line(c)] = true
			}
		}
	}
	return lines
}

// TestConditions keeps boolean expressions readable at a glance.
func TestConditions(t *testing.T) {
	for _, s := range sources(t) {
		ast.Inspect(s.file, func(n ast.Node) bool {
			e, ok := n.(*ast.BinaryExpr)
			if !ok {
				return true
			}
			if e.Op == token.LOR && (isAnd(e.X) || isAnd(e.Y)) {
				t.Errorf("%s:%d: && and || are mixed; add parentheses", s.path, s.line(e))
			}
			return true
		})
	}
}

func isAnd(e ast.Expr) bool {
	b, ok := e.(*ast.BinaryExpr)
	return ok && b.Op == token.LAND
}

// TestIfHeaders keeps side effects out of conditions, where readers overlook them.
func TestIfHeaders(t *testing.T) {
	for _, s := range sources(t) {
		ast.Inspect(s.file, func(n ast.Node) bool {
			if statement, ok := n.(*ast.IfStmt); ok && !s.test && changesField(statement.Init) {
				t.Errorf("%s:%d: an if header changes a field; make that a statement of its own", s.path, s.line(n))
			}
			return true
		})
	}
}

// changesField reports whether a statement changes a field or an element. The results of one call, such as a value and
// its error, do not count.
func changesField(statement ast.Stmt) bool {
	isField := func(e ast.Expr) bool {
		_, isVariable := e.(*ast.Ident)
		return !isVariable
	}
	switch s := statement.(type) {
	case *ast.IncDecStmt:
		return isField(s.X)
	case *ast.AssignStmt:
		return len(s.Lhs) == len(s.Rhs) && slices.ContainsFunc(s.Lhs, isField)
	}
	return false
}
