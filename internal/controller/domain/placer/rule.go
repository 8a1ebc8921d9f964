package placer

import (
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Rule is an entry of replicas_on_same or replicas_on_different: a node property key with an optional value.
type Rule struct {
	Key      string
	Value    string
	HasValue bool
}

// ParseRule parses "key" or "key=value". The value may be empty and may contain "=".
func ParseRule(field, text string) (Rule, error) {
	key, value, has := strings.Cut(text, "=")
	r := Rule{Key: strings.TrimSpace(key), Value: strings.TrimSpace(value), HasValue: has}
	if r.Key == "" {
		return Rule{}, apierror.New(v1.FailInvalidRequest, "%s: entry %q has no property key", field, text).
			Fix("Specify the key of a node property, for example Aux/site, or key=value.")
	}
	return r, nil
}

// String formats the rule in the syntax that ParseRule accepts.
func (r Rule) String() string {
	if r.HasValue {
		return r.Key + "=" + r.Value
	}
	return r.Key
}

// parseRules parses a list of rules and drops duplicates.
func parseRules(field string, texts []string) ([]Rule, error) {
	if len(texts) == 0 {
		return nil, nil
	}
	out := make([]Rule, 0, len(texts))
next:
	for _, t := range texts {
		r, err := ParseRule(field, t)
		if err != nil {
			return nil, err
		}
		for _, seen := range out {
			if seen == r {
				continue next
			}
		}
		out = append(out, r)
	}
	return out, nil
}
