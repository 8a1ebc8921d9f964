package adopt

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// knownSchema is the newest migration that the known version of LINSTOR has made.
const knownSchema = "2025.12.31.23.59"

// sqlToken matches a comment, a string, a quoted name, a word or number, or a single character.
var sqlToken = regexp.MustCompile(`--[^\n]*|'(?:[^']|'')*'|"(?:[^"]|"")*"|-?\w+|\S`)

// script is the state of one ReadScript.
type script struct {
	// rest are the tokens of the present statement that were not read yet.
	rest []string
	rows map[string][]row
	// large has the values that H2 writes in parts ahead of their rows, by their number.
	large map[string][]byte
}

// ReadScript reads the SQL that the command SCRIPT of the database H2 has written of LINSTOR's
// database. Nothing of it is executed. Times in it count as UTC. A script that is cut off is refused.
func ReadScript(text string) (*Dump, error) {
	s := &script{rows: map[string][]row{}, large: map[string][]byte{}}
	whole := false
	for _, token := range sqlToken.FindAllString(text, -1) {
		switch {
		case strings.HasPrefix(token, "--"):
		case token != ";":
			s.rest = append(s.rest, token)
		default:
			// H2 writes foreign keys after the rows of all tables.
			whole = whole || slices.Contains(s.rest, "FOREIGN")
			if err := s.statement(); err != nil {
				return nil, err
			}
			s.rest = nil
		}
	}
	if !whole || len(s.rest) > 0 {
		return nil, refuse("it is neither JSON nor a complete SQL script of H2")
	}
	return s.dump()
}

func (s *script) dump() (*Dump, error) {
	schema := ""
	for _, r := range s.rows["FLYWAY_SCHEMA_HISTORY"] {
		version, _ := r["version"].(string)
		schema = max(schema, version)
	}
	d := &Dump{Version: "of schema " + printable(schema)}
	if schema == knownSchema {
		d.Version = known + ".x"
	}
	for _, name := range sortedKeys(s.rows) {
		t := DumpTable{Name: name}
		for _, r := range s.rows[name] {
			raw, err := json.Marshal(r)
			if err != nil {
				return nil, refuse("a row of table %s cannot be read: %v", name, err)
			}
			t.Data = append(t.Data, raw)
		}
		d.Tables = append(d.Tables, t)
	}
	return d, nil
}

func (s *script) statement() error {
	if s.take("CREATE", "CACHED", "TABLE") || s.take("CREATE", "MEMORY", "TABLE") {
		s.rows[s.name()] = nil
	}
	if !s.take("INSERT", "INTO") {
		return nil
	}
	table := s.name()
	if err := s.insert(table); err != nil {
		return refuse("row %d of table %s cannot be read: %v", len(s.rows[table]), table, err)
	}
	return nil
}

func (s *script) insert(table string) error {
	var columns []string
	for s.take("(") || s.take(",") {
		columns = append(columns, strings.ToLower(s.name()))
	}
	s.take(")")
	for s.take("VALUES") || s.take(",") {
		values, err := s.tuple()
		switch {
		case err != nil:
			return err
		case table == "SYSTEM_LOB_STREAM":
			return s.part(values)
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
		return fmt.Errorf("the statement does not end after its values")
	}
	return nil
}

// part takes a part of a large value: its number, the part's number, and text or hexadecimal digits.
func (s *script) part(values []any) (err error) {
	if len(values) != 4 {
		return fmt.Errorf("it has %d values, not 4", len(values))
	}
	id := fmt.Sprint(values[0])
	if text, ok := values[2].(string); ok {
		s.large[id] = append(s.large[id], text...)
		return nil
	}
	s.large[id], err = hex.AppendDecode(s.large[id], fmt.Append(nil, values[3]))
	return err
}

func (s *script) tuple() ([]any, error) {
	var values []any
	for s.take("(") || s.take(",") {
		v, err := s.value()
		if err != nil {
			// The value itself may be a secret.
			return nil, fmt.Errorf("value %d is not understood", len(values)+1)
		}
		values = append(values, v)
	}
	if !s.take(")") {
		return nil, fmt.Errorf("')' is missing after value %d", len(values))
	}
	return values, nil
}

// value reads a literal as LINSTOR's JSON has it: bytes for base64, times in milliseconds.
func (s *script) value() (any, error) {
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
	case "STRINGDECODE": // Java's escapes, which JSON has too
		var text string
		err := json.Unmarshal([]byte(`"`+unquote(s.argument())+`"`), &text)
		return text, err
	case "SYSTEM_COMBINE_CLOB":
		return string(s.large[s.argument()]), nil
	case "SYSTEM_COMBINE_BLOB":
		return s.large[s.argument()], nil
	default:
		if strings.HasPrefix(token, "'") {
			return unquote(token), nil
		}
		return strconv.ParseInt(token, 10, 64)
	}
}

func (s *script) argument() string {
	s.take("(")
	defer s.take(")")
	return s.next()
}

// name reads a name, and drops its schema.
func (s *script) name() string {
	name := s.next()
	for s.take(".") {
		name = s.next()
	}
	return strings.ToUpper(strings.Trim(name, `"`))
}

func (s *script) next() string {
	if len(s.rest) == 0 {
		return ""
	}
	token := s.rest[0]
	s.rest = s.rest[1:]
	return token
}

// take reads the given tokens if they come next.
func (s *script) take(tokens ...string) bool {
	if len(s.rest) < len(tokens) || !slices.Equal(s.rest[:len(tokens)], tokens) {
		return false
	}
	s.rest = s.rest[len(tokens):]
	return true
}

func unquote(literal string) string {
	return strings.ReplaceAll(strings.TrimSuffix(strings.TrimPrefix(literal, "'"), "'"), "''", "'")
}
