package guide

import (
	"cmp"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/all"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

var update = flag.Bool("update", false, "write docs/compatibility.md anew")

const page = "../../docs/compatibility.md"

var (
	// called are calls in tests: ("GET", "/v1/nodes"…), those that read, and lines of tables that
	// begin with method and path.
	called = regexp.MustCompile("(?m)(?:(?:\"|^|`)(GET|POST|PUT|PATCH|DELETE|OPTIONS)(?:\", | )\"?|(?:Get\\[.*\\]|await)\\([^,]*, \")(/[^\"`?\\s]*)")
	// joined are names within paths.
	joined = regexp.MustCompile(`"\s*\+\s*[\w.()]+(?:\s*\+\s*")?`)
	// typed are command lines in scripts and in the guide.
	typed = regexp.MustCompile(`(?m)^(?:[$?+] |! |code \d+ |exec |stdin \S+ )*(?:cli |linstor |holdfast )?(\S.*)$`)
)

// compatibility writes down what is served, how that is proven, and what is different.
// requests are those that the guide's commands have made, as METHOD PATH.
func compatibility(t *testing.T, requests map[string]bool) {
	var b strings.Builder
	b.WriteString("# Compatibility with LINSTOR\n\nMade by a test; do not edit. `test/guide` runs the commands of LINSTOR's User's Guide, `test/api` and others " +
		"call a whole cluster in one process, and `internal/cli/all` compares the command line with what LINSTOR's client printed.\n\n" +
		"## What is different on purpose\n\n| what | here | why |\n|-|-|-|\n")
	for line := range strings.Lines(read(t, "testdata/differences.txt")) {
		if !strings.HasPrefix(line, "#") {
			fmt.Fprintf(&b, "| %s |\n", strings.TrimSpace(line))
		}
	}
	b.WriteString("\n## Commands of the guide that do not work\n\n| command | why |\n|-|-|\n")
	reason := ""
	for line := range strings.Lines(read(t, "testdata/guide.txt")) {
		if command, why, ok := strings.Cut(strings.TrimSpace(line), " ## "); ok && strings.HasPrefix(command, "- ") {
			if why != "as above" {
				reason = why
			}
			fmt.Fprintf(&b, "| `%s` | %s |\n", strings.TrimPrefix(command, "- "), reason)
		}
	}
	b.WriteString("\n## Calls\n\n\"Yes\" means that a test calls it on a whole cluster. Of all others it is tested who may make them, and that they are known.\n\n| call | tried |\n|-|-|\n")
	made := called.FindAllStringSubmatch(joined.ReplaceAllString(sources(t, "..", "_test.go")+sources(t, "../../internal/controller/api/rest", "_test.go"), "x"), -1)
	known := servedCalls(t, requests)
	for r := range requests {
		made = append(made, append([]string{""}, strings.SplitN(r, " ", 2)...))
	}
	for _, call := range known {
		tried := slices.ContainsFunc(made, func(m []string) bool { return fits(call, cmp.Or(m[1], "GET"), m[2]) })
		fmt.Fprintf(&b, "| `%s` | %s |\n", call, yes[tried])
	}
	b.WriteString("\n## Commands\n\n\"Guide\" means that the command runs on a simulated cluster as LINSTOR's User's Guide has it, \"yes\" that its requests and its output are tested.\n\n| command | tried |\n|-|-|\n")
	guide, scripts := commandsIn(read(t, "testdata/guide.txt")), commandsIn(read(t, "testdata/beyond.txt")+sources(t, "../../internal/cli/all/testdata", "txtar")+sources(t, "../script", "txtar", "txt"))
	for _, d := range cli.Describe(all.Commands()) {
		if d.Run != nil {
			name := strings.Join(d.Path, " ")
			fmt.Fprintf(&b, "| `%s` | %s |\n", name, map[bool]string{true: "guide", false: yes[scripts[name]]}[guide[name]])
		}
	}
	if *update {
		if err := os.WriteFile(page, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if read(t, page) != b.String() {
		t.Errorf("%s is out of date; run go test ./test/guide -run TestGuide -update", page)
	}
}

var yes = map[bool]string{true: "yes", false: "–"}

// commandsIn are the commands that a text runs.
func commandsIn(text string) map[string]bool {
	out := map[string]bool{}
	for _, m := range typed.FindAllStringSubmatch(text, -1) {
		out[strings.Join(cli.PathOf(all.Commands(), strings.Fields(m[1])), " ")] = true
	}
	return out
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil && !*update {
		t.Fatal(err)
	}
	return string(text)
}

// sources are the texts below a folder.
func sources(t *testing.T, root string, endings ...string) string {
	var out strings.Builder
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !slices.ContainsFunc(endings, func(e string) bool { return strings.HasSuffix(path, e) }) {
			return err
		}
		text, err := os.ReadFile(path)
		out.WriteString("\n" + string(text))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// fits tells whether a request is the call of a pattern; "x" stands for any word.
func fits(call, method, path string) bool {
	wanted, pattern, _ := strings.Cut(call, " ")
	want, got := strings.Split(pattern, "/"), strings.Split(strings.TrimSuffix(path, "/"), "/")
	if method != wanted || len(got) < len(want) || len(got) > len(want) && !strings.HasSuffix(pattern, "...}") {
		return false
	}
	for i, w := range want {
		if !strings.HasPrefix(w, "{") && got[i] != w && got[i] != "x" {
			return false
		}
	}
	return true
}

// servedCalls lists the controller's calls, and makes those that need nothing to be there.
func servedCalls(t *testing.T, requests map[string]bool) (out []string) {
	synctest.Test(t, func(t *testing.T) {
		c := cluster.New(t, nil)
		c.StartController()
		defer c.Close()
		for _, call := range slices.Sorted(slices.Values(c.Controller().Endpoints())) {
			method, path, _ := strings.Cut(call, " ")
			if strings.HasPrefix(path, "/api/v2") {
				continue // LINSTOR Gateway's
			}
			out = append(out, call)
			// Lists answer on an empty cluster, too.
			if method == "GET" && !strings.Contains(path, "{") && !strings.Contains(path, "/events/") && !strings.Contains(path, "/sos-report") {
				if status, body := c.Call(method, path, nil); status == 200 {
					requests[call] = true
				} else {
					t.Errorf("%s answered %d: %s", call, status, body)
				}
			}
		}
	})
	return out
}
