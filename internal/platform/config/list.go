package config

import (
	"encoding/json"
	"slices"
	"strings"
)

// parseList parses the text form of a list: either items separated by commas, or a JSON array, whose items may
// contain commas. An item such as the address [::1] does not start an array.
func parseList(text string) (items []string, ok bool) {
	if !isArray(text) {
		return slices.DeleteFunc(strings.Split(text, ","), func(s string) bool { return s == "" }), true
	}
	err := json.Unmarshal([]byte(text), &items)
	return items, err == nil
}

func isArray(text string) bool {
	rest, hasBracket := strings.CutPrefix(text, "[")
	rest = strings.TrimSpace(rest)
	return hasBracket && (rest == "]" || strings.HasPrefix(rest, `"`))
}

// formatList returns the simplest text from which parseList gets the items.
func formatList(items []string) string {
	text := strings.Join(items, ",")
	if parsed, _ := parseList(text); slices.Equal(parsed, items) {
		return text
	}
	var array strings.Builder
	encoder := json.NewEncoder(&array)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(items) // strings can always be encoded
	return strings.TrimSpace(array.String())
}
