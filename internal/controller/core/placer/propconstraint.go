package placer

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// PropConstraint is an entry of replicas_on_same or replicas_on_different: a node property key with an
// optional value.
type PropConstraint struct {
	Key      string
	Value    string
	HasValue bool
}

// ParseConstraint parses "key" or "key=value". The value may be empty and may contain "=".
func ParseConstraint(field, text string) (PropConstraint, error) {
	key, value, has := strings.Cut(text, "=")
	r := PropConstraint{Key: strings.TrimSpace(key), Value: strings.TrimSpace(value), HasValue: has}
	if r.Key == "" {
		return PropConstraint{}, apierror.New(v1.FailInvalidRequest, "%s: entry %q has no property key", field, text).
			Fix("Specify the key of a node property, for example Aux/site, or key=value.")
	}
	return r, nil
}

// String formats the constraint in the syntax that ParseConstraint accepts.
func (r PropConstraint) String() string {
	if r.HasValue {
		return r.Key + "=" + r.Value
	}
	return r.Key
}

// parseConstraints parses a list of constraints and drops duplicates.
func parseConstraints(field string, texts []string) ([]PropConstraint, error) {
	if len(texts) == 0 {
		return nil, nil
	}
	out := make([]PropConstraint, 0, len(texts))
next:
	for _, t := range texts {
		r, err := ParseConstraint(field, t)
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
