package arch_test

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// TestOneOwnerOfDisks checks that background code adds and removes disks only in package redundancy.
func TestOneOwnerOfDisks(t *testing.T) {
	const controller = "internal/controller/"
	changes := []string{"replica.Add", "replica.Delete", "replica.StartAddDisk", "replica.StartRemoveDisk",
		"placement.Autoplace", "placement.AddReplacement", "placement.AddManually", "placement.PlaceOnNode",
		"placement.Adjust"}
	reasons := map[string]string{
		"feature/redundancy/":        "it is the owner",
		"api/routes/":                "a user has asked for exactly that",
		"domain/placement/":          "it implements the placement for the others",
		"domain/recovery/orphans.go": "it imports a volume on request",
		"rules/tiebreaker.go":        "a tiebreaker has no disk, or keeps the vote of a disk that is being deleted",
		"workflow/cloning/":          "it creates or undoes its own resource",
		"workflow/restoring/":        "it creates or undoes its own resource",
		"workflow/rollback/":         "it recreates the replicas of its own resource",
	}
	isUsed := map[string]bool{}
	for _, s := range sources(t) {
		path, isController := strings.CutPrefix(s.path, controller)
		if s.test || !isController {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			use, ok := n.(*ast.SelectorExpr)
			if !ok || !slices.Contains(changes, types.ExprString(use)) {
				return true
			}
			for prefix := range reasons {
				if strings.HasPrefix(path, prefix) {
					isUsed[prefix] = true
					return true
				}
			}
			t.Errorf("%s:%d: %s changes disks; state a redundancy.Need instead", s.path, s.line(n),
				types.ExprString(use))
			return true
		})
	}
	for prefix := range reasons {
		if !isUsed[prefix] {
			t.Errorf("%s no longer needs its exception", prefix)
		}
	}
}
