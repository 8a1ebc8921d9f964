package reference

import (
	"cmp"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/server"
)

// replies is the response of most mutating requests, and of errors.
const replies = "[]ApiCallRc"

// endpoint is the declaration of an endpoint, with the defaults filled in.
type endpoint struct {
	server.Endpoint
	method, path string
	// request, response and failure are Go types of api/v1, with | between alternatives, or a media type.
	request, response, failure string
	query                      []string
}

func loadEndpoints(t *testing.T) (list []endpoint) {
	t.Helper()
	for _, declared := range server.Endpoints() {
		if declared.Summary == "" {
			t.Errorf("%s has no Summary", declared.Pattern)
		}
		list = append(list, newEndpoint(declared))
	}
	return list
}

func newEndpoint(d server.Endpoint) endpoint {
	e := endpoint{Endpoint: d, method: d.Method(), path: strings.ReplaceAll(d.Path(), "...", ""),
		request: cmp.Or(d.Request, typeName(d.In)), response: cmp.Or(d.Response, typeName(d.Out), replies),
		failure: replies}
	if d.IsGateway() {
		e.failure = "GatewayError|" + replies
	} else if d.Failure != "" {
		e.failure = d.Failure + "|" + replies
	}
	if d.HasDryRun {
		e.query = append(e.query, "dry_run")
	}
	if d.Write != nil && !d.NoWait {
		e.query = append(e.query, "wait")
	}
	e.query = append(e.query, strings.Fields(d.Query)...)
	return e
}

func typeName(t reflect.Type) string {
	if t == nil {
		return ""
	}
	return strings.ReplaceAll(t.String(), "v1.", "")
}

// pathParameters returns the names of the wildcards in the path.
func (e endpoint) pathParameters() (names []string) {
	for _, m := range regexp.MustCompile(`\{(\w+)\}`).FindAllStringSubmatch(e.path, -1) {
		names = append(names, m[1])
	}
	return names
}

func endpointTables(list []endpoint) (out string) {
	for i, e := range list {
		if i == 0 || e.Feature != list[i-1].Feature {
			out += "\n### " + e.Feature + "\n" + tableHead("Endpoint", "Description", "Role")
		}
		out += row(code(e.method+" "+e.path), e.Summary, e.Access.Role().String())
	}
	return out
}
