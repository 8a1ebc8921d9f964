package scenario

import (
	"context"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// consoleBlock matches a block of commands, and promptedCommand one command in it, with continuation lines.
var (
	consoleBlock    = regexp.MustCompile("(?s)<!-- test: ([a-z]+)[^\n]*\n```console\n(.*?)```")
	promptedCommand = regexp.MustCompile(`(?m)^\$ ((?:.*\\\n)*.*)$`)
)

// guide is a page of the documentation whose commands a scenario runs.
type guide struct {
	t          *testing.T
	path, text string
	// pending holds the blocks with the marker "lab" that have not been used yet.
	pending map[string]bool
}

// openGuide reads a page below docs/. The pairs of strings adapt its names and sizes to the lab. The test fails
// unless it uses every block that the page leaves to the lab.
func openGuide(t *testing.T, path string, oldnew ...string) guide {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + path)
	noError(t, err)
	g := guide{t: t, path: path, text: strings.NewReplacer(oldnew...).Replace(string(text)), pending: map[string]bool{}}
	for _, b := range consoleBlock.FindAllStringSubmatch(g.text, -1) {
		if b[1] == "lab" {
			g.pending[b[2]] = true
		}
	}
	t.Cleanup(func() {
		if !t.Failed() && len(g.pending) > 0 {
			t.Errorf("%s has blocks for the lab that were not run: %v", path, g.pending)
		}
	})
	return g
}

// script returns the commands of the first block that contains a text.
func (g guide) script(containing string) (script string) {
	g.t.Helper()
	for _, b := range consoleBlock.FindAllStringSubmatch(g.text, -1) {
		if strings.Contains(b[2], containing) {
			delete(g.pending, b[2])
			for _, c := range promptedCommand.FindAllStringSubmatch(b[2], -1) {
				script += c[1] + "\n"
			}
			return script
		}
	}
	g.t.Fatalf("%s has no block with %q", g.path, containing)
	return ""
}

// run runs the first block that contains a text, and returns its output.
func (g guide) run(ctx context.Context, n *vm.Node, containing string) string {
	g.t.Helper()
	script := g.script(containing)
	out := mustShell(ctx, g.t, n, script)
	g.t.Logf("%s%s", script, out)
	return out
}

// file returns the content of the page's first block in a language.
func (g guide) file(language string) string {
	_, rest, _ := strings.Cut(g.text, "```"+language+"\n")
	content, _, _ := strings.Cut(rest, "```")
	return content
}
