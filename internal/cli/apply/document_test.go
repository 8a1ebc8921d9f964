package apply

import "testing"

// TestNothingIsPassedOver: a file is taken as a whole, or refused before the first change.
func TestNothingIsPassedOver(t *testing.T) {
	for text, taken := range map[string]bool{
		"# ours\n---\nresources: []\n":                                          true,
		"resources: []\n---\n# the end\n":                                       true,
		"resources: []\n---\nresource_groups: [{name: two}]":                    false,
		"resources: []\n--- {nodes: []}":                                        false,
		"resource_groups: [{name: g, volume_groups: [{volume_number: 1}, {}]}]": false,
		"resource_groups: [{name: g, volume_groups: [{flags: [ENCRYPTED]}]}]":   false,
		"resource_groups: [{name: dup}, {name: DUP}]":                           false,
	} {
		if _, err := parse([]byte(text)); (err == nil) != taken {
			t.Errorf("%q: %v", text, err)
		}
	}
}
