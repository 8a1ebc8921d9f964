// Package redact hides secrets in what people are shown or given: reports for support and the
// audit log. A value too many is hidden rather than one too few.
package redact

import (
	"encoding/json"
	"regexp"
	"strings"
)

// Masked stands for a secret.
const Masked = "********"

const (
	// secretWord is part of the names of settings whose values nobody shall read.
	secretWord = plainWords + "|" + keyWords
	plainWords = `pass|secret|token|credential|chap|pwd`
	keyWords   = `api[_-]?key|access[_-]?key|private[_-]?key`
	// quoted is a text in quotes: TOML's long form, that within another text, and the usual ones.
	quoted = `"""[\s\S]*?"""|\\"(?:[^"\\]|\\[^"])*\\"|"(?:[^"\\]|\\.)*"|'[^']*'`
)

var (
	keyName    = regexp.MustCompile(keyWords)
	privateKey = regexp.MustCompile(`-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(-----END [A-Z ]*PRIVATE KEY-----|\z)`)
	assigned   = regexp.MustCompile(`(?i)([\w./-]*(?:` + secretWord + `)[\w./-]*\\?["']?\s*[=:]\s*)(` + quoted + `|[^\s,;"'\\]+)`)
	drbdSecret = regexp.MustCompile(`(?i)(shared-secret\s+)("(?:[^"\\]|\\.)*"|[^\s;]+)`)
	inURL      = regexp.MustCompile(`(://[^/\s:@"']*:)[^/\s@"']+@`)
	bearer     = regexp.MustCompile(`(?i)(\b(?:bearer|basic)\s+)[\w+/=.~-]{8,}`)
)

// Text gives a text without the secrets in it.
func Text(text []byte) []byte {
	text = privateKey.ReplaceAll(text, []byte("(a private key)"))
	text = inURL.ReplaceAll(text, []byte("${1}"+Masked+"@"))
	text = drbdSecret.ReplaceAll(text, []byte(`${1}"`+Masked+`"`))
	text = bearer.ReplaceAll(text, []byte("${1}"+Masked))
	return assigned.ReplaceAll(text, []byte(`${1}"`+Masked+`"`))
}

// secretField tells the names of secret fields and properties in JSON. The names are those of our own
// records too, such as FormerKey. Every change is audited, and a regular expression would be its slowest part.
func secretField(name string) bool {
	name = strings.ToLower(strings.ToUpper(name)) // as encoding/json folds the names of fields
	for word := range strings.SplitSeq(plainWords+"|cipher|salt|certificate|content", "|") {
		if strings.Contains(name, word) {
			return true
		}
	}
	return strings.HasSuffix(name, "key") || strings.HasSuffix(name, "crypt") || strings.HasSuffix(name, "crypthash") ||
		strings.Contains(name, "key") && keyName.MatchString(name)
}

// JSON gives a value as indented JSON without its secrets.
func JSON(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	var plain any
	if err := json.Unmarshal(data, &plain); err != nil {
		return nil, err
	}
	return json.MarshalIndent(Value(plain, false), "", "  ")
}

// Value masks the texts below secret names, or all of them, in what was decoded from JSON. It
// changes the value that it is given.
func Value(v any, all bool) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = Value(v[i], all)
		}
	case map[string]any:
		for k := range v {
			v[k] = Value(v[k], all || secretField(k))
		}
	case string:
		if all && v != "" && !strings.EqualFold(v, "true") && !strings.EqualFold(v, "false") {
			return Masked
		}
	}
	return v
}
