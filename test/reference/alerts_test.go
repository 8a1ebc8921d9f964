package reference

import (
	"fmt"
	"go/ast"
	"slices"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func TestEveryAlertHasARunbook(t *testing.T) {
	runbooks := readText(t, root+"/docs/operations/runbooks.md")
	for _, kind := range v1.AlertKinds() {
		if !strings.Contains(runbooks, "\n## "+kind+"\n") {
			t.Errorf("docs/operations/runbooks.md has no heading \"## %s\"", kind)
		}
		if url := v1.RunbookURL(kind); !strings.HasSuffix(url, "/docs/operations/runbooks.md#"+kind) {
			t.Errorf("%s is not the runbook of %s", url, kind)
		}
	}
}

func alertTables(t *testing.T, types apiTypes) string {
	t.Helper()
	meanings := map[string]string{}
	for _, c := range types.constants {
		if _, text, ok := strings.Cut(commentText(c.Doc), " means that "); ok &&
			strings.HasPrefix(c.Names[0].Name, "Alert") {
			meanings[stringValue(c.Values[0])] = sentence(strings.ReplaceAll(text, ", or that ", ", or "))
		}
	}
	for value := range meanings {
		if !slices.Contains(append(v1.AlertKinds(), v1.AlertCritical, v1.AlertWarning), value) {
			t.Errorf("add the kind %q to v1.AlertKinds", value)
		}
	}
	out := "\n## Severities\n" + tableHead("Severity", "Meaning")
	for _, severity := range []string{v1.AlertCritical, v1.AlertWarning} {
		out += row(code(severity), meanings[severity])
	}
	out += "\n## Kinds of alerts\n\nEach kind links to its runbook.\n" + tableHead("Kind", "Meaning")
	for _, kind := range v1.AlertKinds() {
		if meanings[kind] == "" {
			t.Errorf("the comment on the constant for %s must have the form \"NAME means that ...\"", kind)
		}
		out += fmt.Sprintf("| [`%s`](../operations/runbooks.md#%[1]s) %s", kind, row(meanings[kind]))
	}
	out += "\n## Resource states\n" + tableHead("State", "Meaning")
	for _, f := range types.specs["ResourceCounts"].Type.(*ast.StructType).Fields.List {
		if _, text, ok := strings.Cut(commentText(f.Doc), " resources "); ok {
			state, _ := jsonTag(f)
			out += row(code(state), "These resources "+text)
		}
	}
	return out
}
