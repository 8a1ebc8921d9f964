// Package redact removes secrets from support reports and the audit log. When in doubt, it masks a value.
package redact

import (
	"encoding/json"
	"regexp"
	"strings"
)

// Masked replaces a secret.
const Masked = "********"

const (
	// secretNamePattern matches a part of the name of a secret setting.
	secretNamePattern = secretSubstrings + "|" + keyNamePatterns
	secretSubstrings  = `pass|secret|token|credential|chap|pwd`
	keyNamePatterns   = `api[_-]?key|access[_-]?key|private[_-]?key|encryption[_-]?key|data[_-]?key`
	// quoted matches a quoted string: a TOML multi-line string, a string with escaped quotes inside another
	// string, or a double- or single-quoted string.
	quoted = `"""[\s\S]*?"""|\\"(?:[^"\\]|\\[^"])*\\"|"(?:[^"\\]|\\.)*"|'[^']*'`
	// secretName matches the name of a secret setting, and separator what is between the name and the value.
	secretName = `[\w./-]*(?:` + secretNamePattern + `)[\w./-]*`
	separator  = `\s*[=:]\s*`
	// unquoted matches a value up to the next whitespace, or up to a quote that may close an enclosing string.
	// If it runs into another secret setting, it includes that value too, which may follow whitespace or contain it.
	unquoted = `(?:\\*["']*` + secretName + `\\?["']?` + separator + `(?:` + quoted + `)?` +
		`|\\*[^\s"'\\]|\\*["']+[^\s"'\\,:\]})>])+`
)

var (
	keyName    = regexp.MustCompile(keyNamePatterns)
	privateKey = regexp.MustCompile(`-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(-----END [A-Z ]*PRIVATE KEY-----|\z)`)
	// A quoted name indicates JSON, in which punctuation ends an unquoted value.
	assignment = regexp.MustCompile(`(?i)(` + secretName + `\\?["']` + separator + `)(?:` + quoted +
		`|[^\s,;"'\\]+)|(` + secretName + separator + `)(?:` + quoted + `|` + unquoted + `)`)
	drbdSecret  = regexp.MustCompile(`(?i)(shared-secret\s+)("(?:[^"\\]|\\.)*"|[^\s;]+)`)
	urlPassword = regexp.MustCompile(`(://[^/\s:@"']*:)[^/\s@"']+@`)
	// userInfo also matches in an address that has no scheme, or a slash or an @ in its password.
	userInfo = regexp.MustCompile(`(?s)^((?:\w+://)?(?:[^:@/]*:)?).*@`)
	bearer   = regexp.MustCompile(`(?i)(\b(?:bearer|basic)\s+)[\w+/=.~-]{8,}`)
)

// Text returns text with its secrets masked.
func Text(text []byte) []byte {
	text = privateKey.ReplaceAll(text, []byte("(a private key)"))
	text = urlPassword.ReplaceAll(text, []byte("${1}"+Masked+"@"))
	text = drbdSecret.ReplaceAll(text, []byte(`${1}"`+Masked+`"`))
	text = bearer.ReplaceAll(text, []byte("${1}"+Masked))
	return assignment.ReplaceAll(text, []byte(`${1}${2}"`+Masked+`"`))
}

// isSecretField reports whether a JSON field or property name denotes a secret. This includes the fields of
// Holdfast's own records, such as FormerKey (a LUKS passphrase) and Crypt (the wrapped master key). It mostly
// avoids regular expressions, which would be the slowest part of auditing a change.
func isSecretField(name string) bool {
	name = strings.ToLower(strings.ToUpper(name)) // fold case as encoding/json does
	for word := range strings.SplitSeq(secretSubstrings+"|cipher|salt|certificate|content", "|") {
		if strings.Contains(name, word) {
			return true
		}
	}
	if strings.HasSuffix(name, "key") || strings.HasSuffix(name, "crypt") || strings.HasSuffix(name, "crypthash") {
		return true
	}
	return strings.Contains(name, "key") && keyName.MatchString(name)
}

// HasCredentials reports whether a field is an address whose value includes a user name, a password or a query, which
// may be a token.
func HasCredentials(field, value string) bool {
	return strings.ContainsAny(value, "@?") && (strings.EqualFold(field, "endpoint") || strings.EqualFold(field, "url"))
}

func maskAddress(address string) string {
	if at, query := strings.LastIndex(address, "@"), strings.Index(address, "?"); query >= 0 && query < at {
		return Masked // Either may be a part of the other.
	}
	address, _, hasQuery := strings.Cut(userInfo.ReplaceAllString(address, "${1}"+Masked+"@"), "?")
	if hasQuery {
		address += "?" + Masked
	}
	return address
}

// JSON returns v as indented JSON with its secrets masked.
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

// Value masks strings in a decoded JSON value: the strings inside a field with a secret name, or every string
// if maskAll is set, and the passwords in URLs. It modifies v in place.
func Value(v any, maskAll bool) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = Value(v[i], maskAll)
		}
	case map[string]any:
		for k := range v {
			v[k] = Value(v[k], maskAll || isSecretField(k))
			if address, ok := v[k].(string); ok && HasCredentials(k, address) {
				v[k] = maskAddress(address)
			}
		}
	case string:
		isBool := strings.EqualFold(v, "true") || strings.EqualFold(v, "false")
		if maskAll && v != "" && !isBool {
			return Masked
		}
		if strings.Contains(v, "://") {
			return urlPassword.ReplaceAllString(v, "${1}"+Masked+"@")
		}
	}
	return v
}
