package reference

import (
	"cmp"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/controller/server"
)

// replies is the response of most mutating requests, and of errors.
const replies = "[]ApiCallRc"

// endpoint combines a line of testdata/endpoints.txt with what the endpoint's route declares.
type endpoint struct {
	// pattern is the pattern that the server registers, such as "GET /v1/nodes/{node}".
	pattern, method, path, group, summary string
	// request, response and failure are Go types of api/v1, with | between alternatives, or a media type.
	request, response, failure string
	optionalBody               bool
	status                     int
	query                      []string
}

// changesState reports whether the endpoint accepts dry_run.
func (e endpoint) changesState() bool { return slices.Contains(e.query, "dry_run") }

func loadEndpoints(t *testing.T) (list []endpoint) {
	t.Helper()
	declared := map[string]route.Route{}
	for prefix, group := range map[string][]route.Route{"/v1": server.PureRoutes(), "/api/v2": gateway.Routes()} {
		for _, r := range group {
			declared[r.Method+" "+prefix+r.Path] = r
		}
	}
	missing, group := authz.Routes(), ""
	for line := range strings.Lines(readText(t, "testdata/endpoints.txt")) {
		if title, ok := strings.CutPrefix(line, "## "); ok {
			group = strings.TrimSpace(title)
		}
		if line[0] == '#' || line[0] == '\n' {
			continue
		}
		for _, text := range expandProtocols(line) {
			e := parseEndpoint(text, declared)
			if !slices.Contains(missing, e.pattern) || e.summary == "" {
				t.Errorf("testdata/endpoints.txt: %s does not exist, is listed twice or has no summary", e.pattern)
			}
			missing = slices.DeleteFunc(missing, func(p string) bool { return p == e.pattern })
			e.group = group
			list = append(list, e)
		}
	}
	for _, pattern := range missing {
		t.Errorf("%s is missing from testdata/endpoints.txt", pattern)
	}
	return list
}

// expandProtocols returns a line once for each gateway protocol if it contains PROTOCOL, or else unchanged.
func expandProtocols(line string) (lines []string) {
	for _, protocol := range []string{"iscsi", "nfs", "nvme-of"} {
		lines = append(lines, strings.ReplaceAll(line, "PROTOCOL", protocol))
	}
	return slices.Compact(lines)
}

func parseEndpoint(line string, declared map[string]route.Route) endpoint {
	head, summary, _ := strings.Cut(line, ": ")
	words := strings.Fields(head)
	e := endpoint{pattern: words[0] + " " + words[1], method: words[0], path: strings.ReplaceAll(words[1], "...", ""),
		summary: strings.TrimSpace(summary), response: replies, failure: replies, status: http.StatusOK}
	if strings.HasPrefix(e.path, "/api/v2/") {
		e.failure = "GatewayError|" + replies
	}
	if r, ok := declared[e.pattern]; ok {
		e.applyRoute(r)
	}
	for _, word := range words[2:] {
		switch value := word[1:]; word[0] {
		case '<':
			e.request, e.optionalBody = strings.CutSuffix(value, "?")
		case '>':
			e.response = value
		case '!':
			e.failure = value + "|" + replies
		case '=':
			e.status, _ = strconv.Atoi(value)
		default:
			e.query = append(e.query, strings.Split(value, ",")...)
		}
	}
	return e
}

func (e *endpoint) applyRoute(r route.Route) {
	isGateway := strings.HasPrefix(e.path, "/api/v2/")
	e.status = cmp.Or(r.Success, http.StatusOK)
	if r.Body != nil {
		e.request = strings.ReplaceAll(reflect.TypeOf(r.Body()).Elem().String(), "v1.", "")
		e.optionalBody = !isGateway && (r.BodyOptional || r.Method == http.MethodPut)
	}
	if r.Write == nil {
		return
	}
	e.query = append(e.query, "dry_run")
	if isGateway {
		e.query = append(e.query, "resource_timeout")
	} else if !r.NoWait {
		e.query = append(e.query, "wait")
	}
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
		if i == 0 || e.group != list[i-1].group {
			out += "\n### " + e.group + "\n" + tableHead("Endpoint", "Description", "Role")
		}
		out += row(code(e.method+" "+e.path), e.summary, authz.RequiredRole(e.pattern).String())
	}
	return out
}
