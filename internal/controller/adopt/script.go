package adopt

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// testedSchemas maps the latest schema migration of each tested LINSTOR version to that version.
var testedSchemas = map[string]string{"2025.12.31.23.59": "1.33.x", "2026.04.08.09.00": "1.34.x"}

// sqlToken matches a comment, a string, a quoted name, a word or number, or a single character.
var sqlToken = regexp.MustCompile(`--[^\n]*|'(?:[^']|'')*'|"(?:[^"]|"")*"|-?\w+|\S`)

// scriptParser holds the state of a call to ReadScript.
type scriptParser struct {
	// rest holds the unread tokens of the current statement.
	rest []string
	rows map[string][]row
	// lobs holds large objects by ID. H2 writes them in chunks ahead of the rows that use them.
	lobs map[string][]byte
}

// ReadScript parses the output of H2's SCRIPT command for a LINSTOR database. The SQL is never executed.
// Timestamps are interpreted as UTC. A truncated script is rejected.
func ReadScript(text string) (*Dump, error) {
	s := &scriptParser{rows: map[string][]row{}, lobs: map[string][]byte{}}
	complete := false
	for _, token := range sqlToken.FindAllString(text, -1) {
		switch {
		case strings.HasPrefix(token, "--"): // a comment
		case token != ";":
			s.rest = append(s.rest, token)
		default:
			// H2 writes foreign keys after the rows of all tables.
			complete = complete || slices.Contains(s.rest, "FOREIGN")
			if err := s.statement(); err != nil {
				return nil, err
			}
			s.rest = nil
		}
	}
	if !complete || len(s.rest) > 0 {
		return nil, invalidDumpError("it is neither JSON nor a complete H2 SQL script")
	}
	return s.dump()
}

func (s *scriptParser) dump() (*Dump, error) {
	schema := ""
	for _, r := range s.rows["FLYWAY_SCHEMA_HISTORY"] {
		version, _ := r["version"].(string)
		schema = max(schema, version)
	}
	d := &Dump{Version: cmp.Or(testedSchemas[schema], "with schema "+stripControlChars(schema))}
	for _, name := range sortedKeys(s.rows) {
		t := DumpTable{Name: name}
		for _, r := range s.rows[name] {
			raw, err := json.Marshal(r)
			if err != nil {
				return nil, invalidDumpError("a row of table %s cannot be read: %v", name, err)
			}
			t.Data = append(t.Data, raw)
		}
		d.Tables = append(d.Tables, t)
	}
	return d, nil
}

func (s *scriptParser) statement() error {
	if s.accept("CREATE", "CACHED", "TABLE") || s.accept("CREATE", "MEMORY", "TABLE") {
		s.rows[s.name()] = nil
	}
	if !s.accept("INSERT", "INTO") {
		return nil
	}
	table := s.name()
	if err := s.insert(table); err != nil {
		return invalidDumpError("row %d of table %s cannot be read: %v", len(s.rows[table]), table, err)
	}
	return nil
}

func (s *scriptParser) insert(table string) error {
	var columns []string
	for s.accept("(") || s.accept(",") {
		columns = append(columns, strings.ToLower(s.name()))
	}
	s.accept(")")
	for s.accept("VALUES") || s.accept(",") {
		values, err := s.tuple()
		switch {
		case err != nil:
			return err
		case table == "SYSTEM_LOB_STREAM":
			return s.appendLOBChunk(values)
		case len(values) != len(columns):
			return fmt.Errorf("it has %d values for %d named columns", len(values), len(columns))
		}
		r := row{}
		for i, v := range values {
			r[columns[i]] = v
		}
		s.rows[table] = append(s.rows[table], r)
	}
	if len(s.rest) > 0 {
		return fmt.Errorf("unexpected tokens follow the values")
	}
	return nil
}

// appendLOBChunk adds a chunk to a large object. The values are the object's ID, the chunk number, and either
// text or hexadecimal digits.
func (s *scriptParser) appendLOBChunk(values []any) (err error) {
	if len(values) != 4 {
		return fmt.Errorf("it has %d values, expected 4", len(values))
	}
	id := fmt.Sprint(values[0])
	if text, ok := values[2].(string); ok {
		s.lobs[id] = append(s.lobs[id], text...)
		return nil
	}
	s.lobs[id], err = hex.AppendDecode(s.lobs[id], fmt.Append(nil, values[3]))
	return err
}

func (s *scriptParser) tuple() ([]any, error) {
	var values []any
	for s.accept("(") || s.accept(",") {
		v, err := s.value()
		if err != nil {
			// Do not print the value, which may be a secret.
			return nil, fmt.Errorf("value %d cannot be parsed", len(values)+1)
		}
		values = append(values, v)
	}
	if !s.accept(")") {
		return nil, fmt.Errorf("')' is missing after value %d", len(values))
	}
	return values, nil
}

// value parses a literal into the form used by LINSTOR's JSON export: binary data as bytes, which are encoded
// as base64, and timestamps as milliseconds.
func (s *scriptParser) value() (any, error) {
	switch token := s.next(); token {
	case "NULL":
		return nil, nil
	case "TRUE", "FALSE":
		return token == "TRUE", nil
	case "X":
		return hex.DecodeString(unquote(s.next()))
	case "DATE":
		return unquote(s.next()), nil
	case "TIMESTAMP":
		t, err := time.Parse(time.DateTime, unquote(s.next()))
		return t.UnixMilli(), err
	case "STRINGDECODE": // Java escapes, which are also valid in JSON
		var text string
		err := json.Unmarshal([]byte(`"`+unquote(s.argument())+`"`), &text)
		return text, err
	case "SYSTEM_COMBINE_CLOB":
		return string(s.lobs[s.argument()]), nil
	case "SYSTEM_COMBINE_BLOB":
		return s.lobs[s.argument()], nil
	default:
		if strings.HasPrefix(token, "'") {
			return unquote(token), nil
		}
		return strconv.ParseInt(token, 10, 64)
	}
}

func (s *scriptParser) argument() string {
	s.accept("(")
	defer s.accept(")")
	return s.next()
}

// name parses an identifier and drops its schema qualifier.
func (s *scriptParser) name() string {
	name := s.next()
	for s.accept(".") {
		name = s.next()
	}
	return strings.ToUpper(strings.Trim(name, `"`))
}

func (s *scriptParser) next() string {
	if len(s.rest) == 0 {
		return ""
	}
	token := s.rest[0]
	s.rest = s.rest[1:]
	return token
}

// accept consumes the given tokens if they come next, and reports whether it did.
func (s *scriptParser) accept(tokens ...string) bool {
	if len(s.rest) < len(tokens) || !slices.Equal(s.rest[:len(tokens)], tokens) {
		return false
	}
	s.rest = s.rest[len(tokens):]
	return true
}

func unquote(literal string) string {
	return strings.ReplaceAll(strings.TrimSuffix(strings.TrimPrefix(literal, "'"), "'"), "''", "'")
}
