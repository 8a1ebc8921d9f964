package config

import (
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/platform/spelling"
)

// Problem is an error in the configuration.
type Problem struct {
	// Source is the origin of the setting, such as /etc/linstor/linstor.toml:12.
	Source  string
	Key     string
	Message string
	Fix     string
}

// Error returns the source, the key, the message and the fix on one line.
func (p Problem) Error() string {
	var b strings.Builder
	if p.Source != "" {
		fmt.Fprintf(&b, "%s: ", p.Source)
	}
	if p.Key != "" {
		fmt.Fprintf(&b, "%s: ", p.Key)
	}
	b.WriteString(p.Message)
	if p.Fix != "" {
		fmt.Fprintf(&b, "; %s", p.Fix)
	}
	return b.String()
}

// Problems lists all errors in the configuration, so that they can be reported together.
type Problems []Problem

// Error returns one line per problem.
func (ps Problems) Error() string {
	lines := make([]string, len(ps))
	for i, p := range ps {
		lines[i] = p.Error()
	}
	return strings.Join(lines, "\n")
}

func (ps Problems) orNil() error {
	if len(ps) == 0 {
		return nil
	}
	return ps
}

// UsageError is returned for an invalid command line.
type UsageError struct{ Message string }

// Error implements the error interface.
func (e *UsageError) Error() string { return e.Message }

// nearestKey returns the candidate that most resembles a misspelled key, or "" if none is similar.
func nearestKey(key string, candidates []string) string {
	w := strings.ToLower(key)
	best, found := max(2, len(w)/3)+1, ""
	for _, c := range candidates {
		d := spelling.Distance(w, strings.ToLower(c), best)
		// A valid name in the wrong section is a common mistake.
		if w[strings.LastIndexByte(w, '.')+1:] == strings.ToLower(c[strings.LastIndexByte(c, '.')+1:]) {
			d = min(d, 2)
		}
		if d < best {
			best, found = d, c
		}
	}
	return found
}
