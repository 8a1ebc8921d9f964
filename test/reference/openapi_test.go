package reference

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
)

func openAPIDocument(t *testing.T, types apiTypes, list []endpoint) string {
	t.Helper()
	b := schemaBuilder{t: t, types: types, named: map[string]object{}}
	parameters := loadParameters(t, b)
	paths := map[string]object{}
	var tags []object
	for i, e := range list {
		if i == 0 || e.Feature != list[i-1].Feature {
			tags = append(tags, object{"name": e.Feature})
		}
		if paths[e.path] == nil {
			paths[e.path] = object{}
		}
		paths[e.path][strings.ToLower(e.method)] = b.operation(e, parameters)
	}
	b.markRequired(list)
	b.addRequests()
	data, err := json.MarshalIndent(object{
		"openapi": "3.0.3",
		"info": object{"title": "Holdfast", "version": "1", "license": object{"name": "Apache-2.0",
			"url": "https://www.apache.org/licenses/LICENSE-2.0"},
			"description": "The REST API of the Holdfast controller. Later versions may add fields and " +
				"enumeration values to responses."},
		"servers":  []object{{"url": "/", "description": "The controller that serves this document."}},
		"tags":     tags,
		"paths":    paths,
		"security": []object{{"token": []string{}}, {"password": []string{}}},
		"components": object{
			"schemas":    b.named,
			"parameters": parameters,
			"responses":  object{"Error": b.response("The request failed.", replies)},
			"securitySchemes": object{
				"token": object{"type": "http", "scheme": "bearer", "description": "An API token."},
				"password": object{"type": "http", "scheme": "basic",
					"description": "An LDAP user and password, or an API token as the password."},
			},
		},
	}, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	// Objects with one field are frequent, and take one line to keep the document small.
	return regexp.MustCompile(`\{\n +(".*[^,{[\n])\n +\}`).ReplaceAllString(string(data), "{$1}") + "\n"
}

// loadParameters reads the parameters, by location and name, such as "query.limit".
func loadParameters(t *testing.T, b schemaBuilder) object {
	t.Helper()
	out := object{}
	line := regexp.MustCompile(`(?m)^(path|query) (\S+) (\S+): (.*)$`)
	for _, m := range line.FindAllStringSubmatch(readText(t, "testdata/parameters.txt"), -1) {
		out[m[1]+"."+m[2]] = object{"in": m[1], "name": m[2], "required": m[1] == "path", "schema": b.parse(m[3]),
			"description": m[4]}
	}
	return out
}

func (b schemaBuilder) operation(e endpoint, parameters object) object {
	op := object{"operationId": operationID(e), "summary": e.Summary, "tags": []string{e.Feature},
		"responses": b.responses(e)}
	if e.Access == authz.Anyone {
		op["security"] = []object{}
	} else {
		op["description"] = "Requires the role " + e.Access.Role().String() + "."
	}
	if e.request != "" {
		op["requestBody"] = object{"required": !e.BodyOptional, "content": b.content(e.request)}
	}
	var references []object
	for _, key := range slices.Concat(prefixed("path.", e.pathParameters()), prefixed("query.", e.query)) {
		if parameters[key] == nil {
			b.t.Errorf("%s: %s is missing from testdata/parameters.txt", e.Pattern, key)
		}
		references = append(references, object{"$ref": "#/components/parameters/" + key})
	}
	if references != nil {
		op["parameters"] = references
	}
	return op
}

func prefixed(prefix string, names []string) (out []string) {
	for _, name := range names {
		out = append(out, prefix+name)
	}
	return out
}

// operationID derives a name such as getNodesByNode from the method and the path.
func operationID(e endpoint) string {
	id := strings.ToLower(e.method)
	path := strings.NewReplacer("/v1/", "/", "/api/v2/", "/gateway/", "{", "by/").Replace(e.path)
	for _, word := range regexp.MustCompile(`[A-Za-z0-9]+`).FindAllString(path, -1) {
		id += strings.ToUpper(word[:1]) + word[1:]
	}
	return id
}

func (b schemaBuilder) responses(e endpoint) object {
	out := object{
		strconv.Itoa(e.Status): b.response("Success.", e.response),
		"default":              object{"$ref": "#/components/responses/Error"},
	}
	if e.failure != replies {
		out["default"] = b.response("The request failed.", e.failure)
	}
	out["4XX"] = out["default"]
	switch {
	case e.HasDryRun && e.Status == http.StatusOK:
		out["200"] = b.response("Success, or the plan of a dry run.", e.response+"|Plan")
	case e.HasDryRun:
		out["200"] = b.response("The plan of a dry run.", "Plan")
	}
	return out
}

func (b schemaBuilder) response(description, body string) object {
	return object{"description": description, "content": b.content(body)}
}

// content describes a body, which is given as a media type, as Go types, or as a media type followed by Go types.
func (b schemaBuilder) content(body string) object {
	if !strings.Contains(body, "/") {
		return object{"application/json": object{"schema": b.parse(body)}}
	}
	out := object{}
	mediaType, goTypes, ok := strings.Cut(body, "|")
	if ok {
		out = b.content(goTypes)
	}
	out[mediaType] = object{}
	return out
}
