package resource_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestPagination checks that a page is the corresponding slice of the full list, with and without filters.
func TestPagination(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	for d := range 5 {
		name := fmt.Sprintf("r%d", d)
		tx.PutDefinition(&model.Definition{Name: name})
		for n := range 2 {
			tx.PutResource(&model.Resource{Definition: name, Node: fmt.Sprintf("n%d", n)})
		}
	}
	w := tx.Commit(1)
	for query, want := range map[string]string{
		"":                                  "r0/n0 r0/n1 r1/n0 r1/n1 r2/n0 r2/n1 r3/n0 r3/n1 r4/n0 r4/n1",
		"limit=3":                           "r0/n0 r0/n1 r1/n0",
		"limit=3&offset=4":                  "r2/n0 r2/n1 r3/n0",
		"limit=3&offset=9":                  "r4/n1",
		"limit=3&offset=10":                 "",
		"offset=4":                          "r0/n0 r0/n1 r1/n0 r1/n1 r2/n0 r2/n1 r3/n0 r3/n1 r4/n0 r4/n1",
		"resources=R3&resources=r1":         "r1/n0 r1/n1 r3/n0 r3/n1",
		"resources=r3&nodes=n1":             "r3/n1",
		"resources=none":                    "",
		"nodes=n1&limit=2&offset=1":         "r1/n1 r2/n1",
		"resources=r1&resources=r2&limit=1": "r1/n0",
		"resources=r1&resources=r2&offset=3&limit=5": "r2/n1",
	} {
		q, err := url.ParseQuery(query)
		if err != nil {
			t.Fatal(err)
		}
		body, err := resourceView().Read(w, &route.Request{Query: q})
		if err != nil {
			t.Fatal(err)
		}
		text, err := json.Marshal(body)
		if err != nil {
			t.Fatal(err)
		}
		var rows []struct {
			Name string `json:"name"`
			Node string `json:"node_name"`
		}
		if err := json.Unmarshal(text, &rows); err != nil || rows == nil {
			t.Fatalf("%s: %s, %v", query, text, err)
		}
		var got []string
		for _, r := range rows {
			got = append(got, r.Name+"/"+r.Node)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("query %q returned %q, want %q", query, strings.Join(got, " "), want)
		}
	}
}

func resourceView() route.Route {
	routes := resource.Feature().Routes
	return routes[slices.IndexFunc(routes, func(rt route.Route) bool { return rt.Path() == "/v1/view/resources" })]
}
