package arch_test

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// TestDestructionGate checks that the controller cannot destroy data without passing package destruction: every
// engine calls the gate, only requests are approved, and grants are derived only from the committed state.
func TestDestructionGate(t *testing.T) {
	const controller = "internal/controller/"
	owners := map[string]string{
		"a grant":           "core/desired",
		"Approve":           "request",
		"RecordDestruction": "core/destruction",
		"DeleteSegments":    "feature/backup/effects",
		"an engine":         "server",
	}
	found := map[string]bool{}
	for _, s := range sources(t) {
		if s.test || !strings.HasPrefix(s.dir, controller) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			use := destructiveUse(n)
			if owner, isRestricted := owners[use]; isRestricted && s.dir != controller+owner {
				t.Errorf("%s:%d: %s is allowed only in %s", s.path, s.line(n), use, owner)
			}
			lit, _ := n.(*ast.CompositeLit)
			if use == "an engine" && fieldOf(lit, "Gate") != "destruction.Enforce" {
				t.Errorf("%s:%d: this engine does not call the destruction gate", s.path, s.line(n))
			}
			found[use] = true
			return true
		})
	}
	for use := range owners {
		if !found[use] {
			t.Errorf("%s was not found, so the rule is out of date", use)
		}
	}
}

// destructiveUse classifies a node as a grant or an engine, or returns the name that it selects.
func destructiveUse(n ast.Node) string {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		return n.Sel.Name
	case *ast.AssignStmt:
		for _, target := range n.Lhs {
			field, ok := target.(*ast.SelectorExpr)
			if ok && slices.Contains([]string{"Delete", "Drop"}, field.Sel.Name) {
				return "a grant"
			}
		}
	case *ast.CompositeLit:
		name := "link." // an element of a slice may have any type
		if n.Type != nil {
			name = types.ExprString(n.Type)
		}
		isInstruction := strings.HasPrefix(name, "link.") || strings.HasPrefix(name, "wire.")
		isSet := func(field string) bool { return fieldOf(n, field) != "" }
		if isInstruction && slices.ContainsFunc([]string{"Delete", "Drop", "Discard", "Purge"}, isSet) {
			return "a grant"
		}
		if name == "engine.Config" {
			return "an engine"
		}
	}
	return ""
}

// fieldOf returns the source text of a field's value, or "".
func fieldOf(lit *ast.CompositeLit, name string) string {
	for _, e := range lit.Elts {
		if field, ok := e.(*ast.KeyValueExpr); ok && types.ExprString(field.Key) == name {
			return types.ExprString(field.Value)
		}
	}
	return ""
}
