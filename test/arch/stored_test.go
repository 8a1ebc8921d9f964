package arch_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// consumer is a mechanism that has to consider every stored type.
type consumer struct {
	// files matches its source files, except those that match exclude.
	files, exclude string
	// omitted lists the tables of model.World that it leaves out, by the reason.
	omitted map[string]string
}

func consumers() map[string]consumer {
	const unknownToLinstor = "LINSTOR has no such object, or cannot continue it"
	return map[string]consumer{
		"dry run": {files: "core/dryrun/*", omitted: map[string]string{
			"the messages and the steps of the nodes show the change": "Authorities Snapshots Transfers",
			"no endpoint with a dry run changes them":                 "WebSessions SpaceDays",
		}},
		"export to LINSTOR": {files: "adopt/export*", omitted: map[string]string{
			unknownToLinstor: "Authorities Receivers Silences " +
				"Tokens WebSessions Transfers SpaceDays",

			"it is exported through World.Props": "Controllers",
		}},
		"adoption from LINSTOR": {files: "adopt/*", exclude: "adopt/export*", omitted: map[string]string{
			unknownToLinstor: "Authorities Receivers Silences " +
				"WebSessions Transfers SpaceDays Operations Trash",

			"they are adopted as external files": "Targets",
		}},
		"recovery": {files: "feature/recovery/*", omitted: map[string]string{
			"nodes must not know these secrets": "Authorities Receivers Tokens WebSessions",
			"they concern no node":              "KeyValueStores Silences SpaceDays",
		}},
	}
}

func (c consumer) source(t *testing.T) string {
	t.Helper()
	var text strings.Builder
	for _, s := range sources(t) {
		if !s.test && matches(s.path, controller+c.files) && !matches(s.path, controller+c.exclude) {
			data, err := os.ReadFile(filepath.Join(root, s.path))
			if err != nil {
				t.Fatal(err)
			}
			text.Write(data)
		}
	}
	return text.String()
}

// TestStoredTypesAreConsidered keeps a new stored type from being left out by accident.
func TestStoredTypesAreConsidered(t *testing.T) {
	for name, c := range consumers() {
		source := c.source(t)
		omitted := strings.Fields(strings.Join(slices.Collect(maps.Values(c.omitted)), " "))
		for table := range reflect.TypeFor[model.World]().Fields() {
			element := regexp.MustCompile(`^Table\[.*\.(\w+)\]$`).FindStringSubmatch(table.Type.Name())
			if element == nil || !table.IsExported() || strings.HasSuffix(table.Name, "Status") {
				continue
			}
			use := fmt.Sprintf(`\.%[1]s\.(All|Get|Under|Len)|base\.%[1]s\b|model\.%s\b`, table.Name, element[1])
			if regexp.MustCompile(use).MatchString(source) == slices.Contains(omitted, table.Name) {
				t.Errorf("the %s (%s) must either handle World.%s, or list it as omitted in this file",
					name, c.files, table.Name)
			}
		}
	}
}
