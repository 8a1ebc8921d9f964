package reference

import (
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/types"
	"maps"
	"regexp"
	"strings"
	"testing"
)

// object is a JSON object of the OpenAPI document.
type object = map[string]any

// schemaBuilder converts Go types to schemas, and collects the named types that they refer to.
type schemaBuilder struct {
	t     *testing.T
	types apiTypes
	named map[string]object
}

// parse returns the schema of a Go type, or of several alternatives that are separated by |.
func (b schemaBuilder) parse(text string) object {
	var alternatives []object
	for part := range strings.SplitSeq(text, "|") {
		e, err := parser.ParseExpr(part)
		if err != nil {
			b.t.Fatalf("%s: %v", text, err)
		}
		alternatives = append(alternatives, b.schemaOf(e))
	}
	if len(alternatives) == 1 {
		return alternatives[0]
	}
	return object{"anyOf": alternatives}
}

func (b schemaBuilder) schemaOf(e ast.Expr) object {
	if s := basicSchema(types.ExprString(e)); s != nil {
		return s
	}
	switch e := e.(type) {
	case *ast.StarExpr:
		return b.schemaOf(e.X)
	case *ast.ArrayType:
		return object{"type": "array", "items": b.schemaOf(e.Elt)}
	case *ast.MapType:
		return object{"type": "object", "additionalProperties": b.schemaOf(e.Value)}
	case *ast.StructType:
		return object{"type": "object", "properties": b.properties(e)}
	}
	return b.reference(types.ExprString(e))
}

func basicSchema(name string) object {
	switch name {
	case "string":
		return object{"type": "string"}
	case "bool":
		return object{"type": "boolean"}
	case "int32":
		return object{"type": "integer", "format": "int32"}
	case "int", "int64", "uint32", "uint64", "time.Duration":
		return object{"type": "integer", "format": "int64"}
	case "float32", "float64":
		return object{"type": "number", "format": "double"}
	case "time.Time":
		return object{"type": "string", "format": "date-time"}
	case "[]byte":
		return object{"type": "string", "format": "byte"}
	case "any", "json.RawMessage":
		return object{}
	}
	return nil
}

// reference returns a reference to a named type, and adds the type's schema on first use.
func (b schemaBuilder) reference(name string) object {
	spec := b.types.specs[name]
	if spec == nil {
		b.t.Fatalf("%s is not a type of api/v1", name)
	}
	if b.named[name] == nil {
		b.named[name] = object{} // the type may refer to itself
		b.named[name] = annotate(b.schemaOf(spec.Type), "description", commentText(spec.Doc))
		if values := b.enumOf(name); len(values) > 0 {
			b.named[name]["enum"] = values
		}
	}
	return object{"$ref": "#/components/schemas/" + name}
}

func (b schemaBuilder) properties(s *ast.StructType) object {
	out := object{}
	for _, f := range s.Fields.List {
		name, omitted := jsonTag(f)
		if len(f.Names) == 0 && name == "" {
			embedded := b.types.specs[strings.TrimPrefix(types.ExprString(f.Type), "*")]
			inherited := b.properties(embedded.Type.(*ast.StructType))
			maps.Copy(inherited, out)
			out = inherited
			continue
		}
		if name == "" {
			b.t.Fatalf("field %s has no JSON name", f.Names[0])
		}
		if name == "-" {
			continue
		}
		schema := annotate(b.schemaOf(f.Type), "description", commentText(f.Doc, f.Comment))
		switch f.Type.(type) {
		case *ast.StarExpr, *ast.ArrayType, *ast.MapType:
			if !omitted {
				schema = annotate(schema, "nullable", true)
				if schema["type"] == nil {
					schema["type"] = b.typeOf(f.Type) // nullable has no effect without it
				}
			}
		}
		out[name] = schema
	}
	return out
}

// annotate adds a keyword to a schema. A reference is wrapped, because OpenAPI 3.0 ignores keywords beside it.
func annotate(schema object, keyword string, value any) object {
	if value == "" {
		return schema
	}
	if schema["$ref"] != nil {
		schema = object{"allOf": []object{schema}}
	}
	schema[keyword] = value
	return schema
}

// typeOf returns the JSON type of a pointer to a named type.
func (b schemaBuilder) typeOf(pointer ast.Expr) any {
	return cmp.Or(b.named[strings.TrimPrefix(types.ExprString(pointer), "*")]["type"], "object")
}

// enumOf returns the values of the constants of a string type.
func (b schemaBuilder) enumOf(name string) (values []string) {
	for _, c := range b.types.constants {
		if c.Type != nil && types.ExprString(c.Type) == name && stringValue(c.Values[0]) != "" {
			values = append(values, stringValue(c.Values[0]))
		}
	}
	return values
}

// markRequired marks the fields that are never omitted, in the types that occur only in responses.
func (b schemaBuilder) markRequired(list []endpoint) {
	inRequests := schemaBuilder{t: b.t, types: b.types, named: map[string]object{}}
	for _, e := range list {
		if e.request != "" {
			inRequests.parse(e.request)
		}
	}
	for name, schema := range b.named {
		fields, isStruct := b.types.specs[name].Type.(*ast.StructType)
		if !isStruct || inRequests.named[name] != nil {
			continue
		}
		var required []string
		for _, f := range fields.Fields.List {
			if field, omitted := jsonTag(f); !omitted && field != "" && field != "-" {
				required = append(required, field)
			}
		}
		if len(required) > 0 {
			schema["required"] = required
		}
	}
}

// addRequests adds the required fields and the examples of request bodies.
func (b schemaBuilder) addRequests() {
	line := regexp.MustCompile(`(?m)^(\w+)([\w ]*): (.*)$`)
	for _, m := range line.FindAllStringSubmatch(readText(b.t, "testdata/requests.txt"), -1) {
		schema := b.named[m[1]]
		if schema == nil {
			b.t.Fatalf("testdata/requests.txt: no endpoint uses %s", m[1])
		}
		schema["example"] = json.RawMessage(m[3])
		if required := strings.Fields(m[2]); len(required) > 0 {
			schema["required"] = required
		}
	}
}
