package reference

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/server"
)

// accessTable lists who may use each endpoint. It is committed, so that every change of access shows in a diff.
func accessTable() string {
	var got strings.Builder
	byPattern := func(a, b server.Endpoint) int { return cmp.Compare(a.Pattern, b.Pattern) }
	for _, e := range slices.SortedFunc(slices.Values(server.Endpoints()), byPattern) {
		got.WriteString(e.Pattern + ":")
		for role := authz.NoRole; role <= authz.Administrator; role++ {
			if authz.Authorize(authz.Principal{Role: role}, e.Rule()) == nil {
				got.WriteString(" " + role.String())
			}
		}
		tenant := authz.Principal{Role: authz.Operator, Groups: []string{"own"}}
		if authz.Authorize(tenant, e.Rule(), "other") == nil {
			got.WriteString(" any-tenant")
		} else if authz.Authorize(tenant, e.Rule(), "own") == nil {
			got.WriteString(" owning-tenant")
		}
		if e.IsMutating() {
			got.WriteString(" (audited)")
		}
		got.WriteString("\n")
	}
	return got.String()
}
