package prop

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// MaxKeyBytes is the maximum length of a key in bytes, including its namespaces.
const MaxKeyBytes = 256

// NormalizeKey returns the key in the form in which it is stored: without leading, trailing or repeated
// slashes.
func NormalizeKey(key string) (string, *apierror.Error) {
	out := key
	if strings.HasPrefix(key, "/") || strings.HasSuffix(key, "/") || strings.Contains(key, "//") {
		parts := strings.FieldsFunc(key, func(c rune) bool { return c == '/' })
		out = strings.Join(parts, "/")
	}
	problem := ""
	switch {
	case out == "":
		problem = "it is empty"
	case len(out) > MaxKeyBytes:
		problem = "it is longer than 256 bytes"
	case strings.ContainsFunc(out, toolopt.IsControl):
		problem = "it contains a control character"
	}
	if problem != "" {
		return "", apierror.New(v1.FailInvalidProp, "'%s' is not a valid property key.", printable(key)).
			Because("%s", problem).Fix("Use words separated by '/', at most 256 bytes long.")
	}
	return out, nil
}

// printable truncates s and replaces control characters, so that arbitrary input can be quoted in a message.
func printable(s string) string {
	const limit = 100
	clean := []rune(strings.Map(func(c rune) rune {
		if toolopt.IsControl(c) {
			return '?'
		}
		return c
	}, strings.ToValidUTF8(s, "?")))
	if len(clean) > limit {
		return string(clean[:limit]) + "…"
	}
	return string(clean)
}
