package backupmanifest_test

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
)

// TestParseLimitsMemory checks that a manifest cannot be small in the bucket and large in memory, and that the
// manifest of very large volumes is still accepted.
func TestParseLimitsMemory(t *testing.T) {
	list := func(element string, n int) string { return "[" + strings.Repeat(element+",", n) + element + "]" }
	parts := func(list string) string { return `"holdfast":{"parts":{"a":` + list + `}}` }
	layers := func(list string) string { return `"layerData":{"children":` + list + `}` }
	realPart := `{"bytes":6291456,"sha256":"` + strings.Repeat("A", 43) + `="}`
	for name, tt := range map[string]struct {
		fields   string
		accepted bool
	}{
		"many real parts":    {parts(list(realPart, 50_000)), true},
		"JSON in a property": {`"rsc":{"rscProps":{"Aux/a":"\"` + list("{}", 5000) + `"}}`, true},
		"empty layers":       {layers(list("{}", 20_000)), false},
		"padded layers":      {layers(list("{}"+strings.Repeat(" ", 20), 60_000)), false},
		"empty parts":        {parts(list("{}", 20_000)), false},
		"duplicate parts":    {parts(list("{}", 20_000)) + "," + parts("[]"), false},
	} {
		_, err := backupmanifest.Parse([]byte(`{"rscName":"db","rscDfn":{"vlmDfns":{"0":{}}},` + tt.fields + "}"))
		if (err == nil) != tt.accepted || (err != nil && !strings.Contains(err.Error(), "too many elements")) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
