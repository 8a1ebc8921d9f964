package arch_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// TestInternalHasFiveParts keeps new packages inside one of the parts that the import rules cover.
func TestInternalHasFiveParts(t *testing.T) {
	parts := []string{controller + "...", satellite + "...", shared + "...", platform + "...", "internal/cli/..."}
	for _, p := range packages(t) {
		if matches(p.name(), "internal/...") && !matches(p.name(), parts...) {
			t.Errorf("%s is outside the five parts; move it into one of %v", p.name(), parts)
		}
	}
}

// TestNoDirectoryCycles forbids cycles between the directories of a part. The compiler rejects cycles
// between packages, but not a/x importing b/y while b/z imports a/w.
func TestNoDirectoryCycles(t *testing.T) {
	graph := map[string]map[string]bool{}
	for _, p := range packages(t) {
		from := partDirectory(p.name())
		for _, i := range p.Imports {
			to := partDirectory(goPackage{ImportPath: i}.name())
			if from == "" || to == "" || from == to {
				continue
			}
			if graph[from] == nil {
				graph[from] = map[string]bool{}
			}
			graph[from][to] = true
		}
	}
	if len(graph) == 0 {
		t.Fatal("no imports found")
	}
	if cycle := findCycle(graph); cycle != nil {
		t.Errorf("import cycle: %s; move the common code to a lower directory", strings.Join(cycle, " -> "))
	}
}

// partDirectory returns internal/PART/DIRECTORY for a package, or "" if it is not in such a directory.
func partDirectory(name string) string {
	elements := strings.Split(name, "/")
	if len(elements) < 3 || elements[0] != "internal" {
		return ""
	}
	return strings.Join(elements[:3], "/")
}

// findCycle returns a path that ends at its own start, or nil if the graph has no cycle.
func findCycle(graph map[string]map[string]bool) []string {
	visited := map[string]bool{}
	var visit func(path []string, node string) []string
	visit = func(path []string, node string) []string {
		if i := slices.Index(path, node); i >= 0 {
			return append(path[i:], node)
		}
		if visited[node] {
			return nil
		}
		visited[node] = true
		for _, next := range slices.Sorted(maps.Keys(graph[node])) {
			if cycle := visit(append(path, node), next); cycle != nil {
				return cycle
			}
		}
		return nil
	}
	for _, node := range slices.Sorted(maps.Keys(graph)) {
		if cycle := visit(nil, node); cycle != nil {
			return cycle
		}
	}
	return nil
}

func TestFindCycle(t *testing.T) {
	graph := map[string]map[string]bool{"a": {"b": true, "c": true}, "b": {"c": true}, "c": {"d": true}}
	if cycle := findCycle(graph); cycle != nil {
		t.Errorf("found %v in a graph without a cycle", cycle)
	}
	graph["d"] = map[string]bool{"b": true}
	if got, want := findCycle(graph), []string{"b", "c", "d", "b"}; !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}

// TestMainPackagesAreSmall keeps logic out of cmd/, which only parses flags and connects components.
func TestMainPackagesAreSmall(t *testing.T) {
	const maxLines = 500
	lines := map[string]int{}
	for _, s := range sources(t) {
		if !s.test && matches(s.dir, "cmd/*", "k8s/cmd/*") {
			lines[s.dir] += s.lines
		}
	}
	for dir, n := range lines {
		if n > maxLines {
			t.Errorf("%s has %d lines, more than %d; move the logic to internal/", dir, n, maxLines)
		}
	}
}
