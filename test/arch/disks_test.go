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
	const onRequest = "a user has asked for exactly that"
	reasons := map[string]string{
		"feature/redundancy/": "it is the owner",

		"feature/backup/placement.go":                               onRequest,
		"feature/gateway/create.go":                                 onRequest,
		"feature/node/lifecycle.go":                                 onRequest,
		"feature/resource/available.go":                             onRequest,
		"feature/resource/resource.go":                              onRequest,
		"feature/resource/resourcedefinition/resourcedefinition.go": onRequest,
		"feature/resource/resourcegroup/resourcegroup.go":           onRequest,
		"feature/resource/resourcegroup/spawn.go":                   onRequest,
		"feature/resource/shared.go":                                onRequest,
		"feature/resource/toggle.go":                                onRequest,
		"feature/resource/truncate.go":                              onRequest,

		"core/placement/":             "it implements the placement for the others",
		"feature/recovery/orphans.go": "it imports a volume on request",
		"rules/tiebreaker.go":         "a tiebreaker has no disk, or keeps the vote of a disk that is being deleted",
		"feature/snapshot/cloning/":   "it creates or undoes its own resource",
		"feature/snapshot/restoring/": "it creates or undoes its own resource",
		"feature/snapshot/rollback/":  "it recreates the replicas of its own resource",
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
