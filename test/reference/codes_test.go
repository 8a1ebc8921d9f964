package reference

import (
	"go/ast"
	"strconv"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// codeTables lists the return codes, in one table for each group that a comment in the source introduces.
func codeTables(t *testing.T) (out string) {
	t.Helper()
	f := parseFiles(t, "api/v1/codes.go")[0]
	var current *ast.CommentGroup
	ast.Inspect(f, func(n ast.Node) bool {
		spec, ok := n.(*ast.ValueSpec)
		if !ok || strings.HasPrefix(spec.Names[0].Name, "Mask") {
			return true
		}
		if group := precedingComment(f, spec); group != current {
			current = group
			title, _, _ := strings.Cut(strings.TrimSuffix(commentText(group), "."), ":")
			out += "\n## " + title + "\n" + tableHead("Number", "Name", "HTTP status")
		}
		value, err := strconv.ParseUint(spec.Values[0].(*ast.BasicLit).Value, 0, 64)
		if err != nil {
			t.Fatal(err)
		}
		c, status := v1.Code(value), "2xx"
		if c.IsError() {
			status = strconv.Itoa(apierror.StatusOf(c))
		}
		out += row(strconv.Itoa(c.Number()), code(spec.Names[0].Name), status)
		return false
	})
	return out
}

// precedingComment returns the last comment before a node that is a sentence. Remarks at the end of a line are not.
func precedingComment(f *ast.File, n ast.Node) (last *ast.CommentGroup) {
	for _, g := range f.Comments {
		if g.End() < n.Pos() && strings.HasSuffix(commentText(g), ".") {
			last = g
		}
	}
	return last
}
