package arch_test

import (
	"go/ast"
	"go/types"
	"slices"
	"testing"
)

// TestHTTPServersHaveLimits checks that every HTTP server of the product comes from package httplimit.
func TestHTTPServersHaveLimits(t *testing.T) {
	unlimited := []string{"http.Server", "http.Serve", "http.ServeTLS", "http.ListenAndServe", "http.ListenAndServeTLS"}
	for _, s := range sources(t) {
		if s.test || matches(s.dir, "test/...", "k8s/testbed/...", platform+"httplimit") {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			var used ast.Expr
			switch n := n.(type) {
			case *ast.CompositeLit:
				used = n.Type
			case *ast.CallExpr:
				used = n.Fun
			}
			if used != nil && slices.Contains(unlimited, types.ExprString(used)) {
				t.Errorf("%s:%d: use httplimit.NewServer", s.path, s.line(n))
			}
			return true
		})
	}
}
