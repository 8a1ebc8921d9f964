package apply_test

import (
	"testing"

	"github.com/holdfast-storage/holdfast/internal/cli/apply"
)

// A file is either accepted completely or rejected before the first change. No part of it is silently
// ignored.
func TestParseIgnoresNothing(t *testing.T) {
	for text, valid := range map[string]bool{
		"# ours\n---\nresources: []\n":                                          true,
		"resources: []\n---\n# the end\n":                                       true,
		"resources: []\n---\nresource_groups: [{name: two}]":                    false,
		"resources: []\n--- {nodes: []}":                                        false,
		"resource_groups: [{name: g, volume_groups: [{volume_number: 1}, {}]}]": false,
		"resource_groups: [{name: g, volume_groups: [{flags: [ENCRYPTED]}]}]":   false,
		"resource_groups: [{name: dup}, {name: DUP}]":                           false,
	} {
		if _, err := apply.Parse([]byte(text)); (err == nil) != valid {
			t.Errorf("%q: %v", text, err)
		}
	}
}
