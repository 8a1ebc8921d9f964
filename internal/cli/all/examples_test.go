package all

import (
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/cli"
)

// exampleWords splits an example as a shell does, and omits a redirection.
func exampleWords(example string) []string {
	var words []string
	for _, w := range regexp.MustCompile(`'[^']*'|\S+`).FindAllString(example, -1) {
		if w == "<" || w == ">" {
			break
		}
		words = append(words, strings.Trim(w, "'"))
	}
	return words
}

func TestEveryCommandHasAValidExample(t *testing.T) {
	for _, d := range cli.Describe(Commands()) {
		if len(d.Sub) == 0 && len(d.Examples) == 0 {
			t.Errorf("%s has no example; add one to examples.txt", strings.Join(d.Path, " "))
		}
		for _, example := range d.Examples {
			words := exampleWords(example)[len(d.Path):]
			if d.Spec == nil || (d.UsesController != nil && !d.UsesController(words)) {
				continue // a daemon's binary parses the arguments
			}
			if _, _, err := d.Spec.Parse(words, nil); err != nil {
				t.Errorf("%s: %v", example, err)
			}
		}
	}
}

func TestEveryExampleHasACommand(t *testing.T) {
	list := Commands()
	for line := range strings.Lines(examples) {
		if strings.TrimSpace(line) != "" && leafOf(list, line) == nil {
			t.Errorf("%q does not start with the full name of a command", line)
		}
	}
}

func TestHelpShowsExamples(t *testing.T) {
	var out strings.Builder
	app := &cli.App{Prog: "linstor", Commands: Commands(),
		Env: cli.Env{Out: &out, Err: &out, Getenv: func(string) string { return "" }}}
	code := app.Run(t.Context(), []string{"--disable-config", "node", "delete", "--help"})
	if want := "\nexamples:\n  linstor node delete delta\n"; code != 0 || !strings.HasSuffix(out.String(), want) {
		t.Errorf("exit code %d, help:\n%s\nwant the suffix %q", code, out.String(), want)
	}
}

func TestOverviewFitsOneScreenAndNamesRealCommands(t *testing.T) {
	var out strings.Builder
	app := &cli.App{Prog: "holdfast", Commands: Commands(),
		Env: cli.Env{Out: &out, Err: &out, Getenv: func(string) string { return "" }}}
	app.Run(t.Context(), []string{"--disable-config", "--help"})
	if n := strings.Count(out.String(), "\n"); n > 23 {
		t.Errorf("the help has %d lines, which leaves no room for the prompt", n)
	}
	const commandColumn = 13
	for line := range strings.Lines(out.String()) {
		if len(line) > 81 {
			t.Errorf("%q is wider than 80 columns", line)
		}
		isEntry := len(line) > commandColumn && line[commandColumn-2:commandColumn] == "  "
		if isEntry && leafOf(Commands(), line[commandColumn:]) == nil {
			t.Errorf("%q does not name a command", line)
		}
	}
}
