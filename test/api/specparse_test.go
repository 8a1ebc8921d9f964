package api

import (
	"fmt"
	"os"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"
)

// mustLoadSpec parses the table of endpoints and types in file. The first lines of the file describe its
// format.
func mustLoadSpec(file string) *openapi3.T {
	text, err := os.ReadFile(file)
	if err != nil {
		panic(err)
	}
	doc, types := &openapi3.T{}, schemaTable{}
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		switch fields[0] {
		case "#":
		case "type":
			_, rest, _ := strings.Cut(strings.TrimSpace(line), fields[1]+" ")
			*types.getOrCreate(fields[1]) = *types.parse(&rest)
		default:
			doc.AddOperation(fields[1], fields[0], types.parseOperation(fields[2:]))
		}
	}
	for _, t := range types {
		relaxSchema(t, map[*openapi3.Schema]bool{})
	}
	return doc
}

// schemaTable holds the schemas by type name. A type may be referenced before the line that defines it.
type schemaTable map[string]*openapi3.Schema

// getOrCreate returns the schema with the given name, and creates an empty one if it is not defined yet.
func (t schemaTable) getOrCreate(name string) *openapi3.Schema {
	if t[name] == nil {
		t[name] = &openapi3.Schema{}
	}
	return t[name]
}

func (t schemaTable) parseOperation(fields []string) *openapi3.Operation {
	op := &openapi3.Operation{Responses: openapi3.NewResponses()}
	for _, w := range fields {
		key, typeText, _ := strings.Cut(w, "=")
		var content openapi3.Content
		if typeText != "" {
			content = openapi3.NewContentWithJSONSchema(t.parse(&typeText))
		}
		if key == "takes" {
			op.RequestBody = &openapi3.RequestBodyRef{Value: &openapi3.RequestBody{Content: content}}
			continue
		}
		op.Responses.Set(key, &openapi3.ResponseRef{Value: &openapi3.Response{Content: content}})
	}
	return op
}

// parse consumes one type from the start of *text.
func (t schemaTable) parse(text *string) *openapi3.Schema {
	first := (*text)[0]
	switch first {
	case '[':
		*text = (*text)[1:]
		out := openapi3.NewArraySchema()
		out.Items = t.parseRef(text)
		return expectClose(text, "]", out)
	case '{':
		*text = (*text)[1:]
		out := openapi3.NewObjectSchema()
		out.AdditionalProperties = openapi3.AdditionalProperties{Schema: t.parseRef(text)}
		return expectClose(text, "}", out)
	case '(':
		return t.parseCombination(text)
	case '<':
		return t.parseObject(text)
	case '\'':
		values, rest, _ := strings.Cut((*text)[1:], "'")
		*text = rest
		out := openapi3.NewStringSchema()
		for v := range strings.SplitSeq(values, "|") {
			out.Enum = append(out.Enum, v)
		}
		return out
	}
	word := (*text)[:len(*text)-len(strings.TrimLeft(*text, identChars))]
	*text = (*text)[len(word):]
	switch word {
	case "string", "integer", "number", "boolean":
		return &openapi3.Schema{Type: &openapi3.Types{word}}
	case "any":
		return &openapi3.Schema{}
	case "":
		panic(fmt.Sprintf("expected a type at %.20q", *text))
	}
	return t.getOrCreate(word)
}

const identChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

func (t schemaTable) parseRef(text *string) *openapi3.SchemaRef {
	return &openapi3.SchemaRef{Value: t.parse(text)}
}

// expectClose consumes the closing delimiter end from *text and returns out.
func expectClose(text *string, end string, out *openapi3.Schema) *openapi3.Schema {
	rest, ok := strings.CutPrefix(*text, end)
	if !ok {
		panic(fmt.Sprintf("%.20q does not start with %s", *text, end))
	}
	*text = rest
	return out
}

// parseCombination parses (A&B), which must match both types, or (A/B), which must match either type.
func (t schemaTable) parseCombination(text *string) *openapi3.Schema {
	out := &openapi3.Schema{}
	var parts openapi3.SchemaRefs
	operator := byte('&')
	for (*text)[0] != ')' {
		operator = (*text)[0]
		*text = (*text)[1:]
		parts = append(parts, t.parseRef(text))
	}
	if operator == '&' {
		out.AllOf = parts
	} else {
		out.AnyOf = parts
	}
	return expectClose(text, ")", out)
}

func (t schemaTable) parseObject(text *string) *openapi3.Schema {
	out := openapi3.NewObjectSchema()
	out.Properties = openapi3.Schemas{}
	for (*text)[0] != '>' {
		name, rest, _ := strings.Cut((*text)[1:], ":")
		name, required := strings.CutSuffix(name, "!")
		if required {
			out.Required = append(out.Required, name)
		}
		*text = rest
		out.Properties[name] = t.parseRef(text)
	}
	return expectClose(text, ">", out)
}
