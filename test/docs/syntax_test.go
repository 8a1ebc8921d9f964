package docs

import (
	"context"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/all"
)

var root = flag.String("root", "../..", "directory that contains README.md and docs/")

// forEachPage runs a subtest for each page, such as howto-snapshots for docs/howto/snapshots.md.
func forEachPage(t *testing.T, test func(t *testing.T, page string, steps []step)) {
	pages := []string{"README.md"}
	err := fs.WalkDir(os.DirFS(*root), "docs", func(path string, _ fs.DirEntry, err error) error {
		if slices.Contains([]string{"docs/reference", "docs/design", "docs/adr"}, path) {
			return fs.SkipDir
		}
		if strings.HasSuffix(path, ".md") {
			pages = append(pages, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range pages {
		t.Run(strings.NewReplacer("docs/", "", ".md", "", "/", "-").Replace(page), func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join(*root, page))
			if err != nil {
				t.Fatal(err)
			}
			steps, err := parsePage(string(text))
			if err != nil {
				t.Fatalf("%s: %v", page, err)
			}
			test(t, page, steps)
		})
	}
}

// TestSyntax checks the markers of all pages, and the arguments of all commands that are not meant to fail.
func TestSyntax(t *testing.T) {
	commands := withoutEffects(all.Commands())
	forEachPage(t, func(t *testing.T, page string, steps []step) {
		setup := filepath.Join(*root, "k8s/testbed/pages", filepath.Base(t.Name())+".sh")
		if slices.ContainsFunc(steps, func(s step) bool { return s.kind == kindKubernetes }) {
			if _, err := os.Stat(setup); err != nil {
				t.Errorf("no test runs the Kubernetes commands of %s: %v", page, err)
			}
		}
		for _, s := range steps {
			if s.kind == kindFile || s.kind == kindFails {
				continue
			}
			if err := checkArguments(commands, s.text); err != nil {
				t.Errorf("%s:%d: %s\n%v", page, s.line, s.text, err)
			}
		}
	})
}

// withoutEffects changes the commands so that they stop after their arguments have been parsed.
func withoutEffects(commands []*cli.Command) []*cli.Command {
	for _, c := range commands {
		if c.Run != nil {
			c.Run = func(context.Context, *cli.Call) error { return nil }
		}
		if c.RunVerbatim != nil {
			c.RunVerbatim = func(context.Context, *cli.Env, []string) error { return nil }
		}
		withoutEffects(c.Sub)
	}
	return commands
}

func checkArguments(commands []*cli.Command, line string) error {
	for _, words := range clientCalls(line) {
		var stderr strings.Builder
		app := cli.App{Prog: "holdfast", Commands: commands, Env: cli.Env{
			Out: io.Discard, Err: &stderr, Getenv: func(string) string { return "" }, Width: 80,
		}}
		if app.Run(context.Background(), append([]string{"--disable-config"}, words...)) != cli.ExitOK {
			return fmt.Errorf("%s", &stderr)
		}
	}
	return nil
}

var (
	// shellToken matches a comment, a redirection, an operator or a word.
	shellToken = regexp.MustCompile(`#.*|\d?[<>]+&?\s*[^\s|;()]+|[|;&()]|(?:'[^']*'|"[^"]*"|[^\s|;&()'"])+`)
	// substitution matches a variable, or a command substitution that contains no other.
	substitution = regexp.MustCompile(`\$\w+|\$\{[^}]*\}|\$\(([^()]*)\)`)
	redirection  = regexp.MustCompile(`^\d?[<>]`)
	// commandPrefix matches a word that another command follows.
	commandPrefix = regexp.MustCompile(`^(sudo|do|then|if|until|while|watch|time|!|\w+=.*)$`)
)

// clientCalls returns the arguments of each holdfast or linstor command in a shell command line. Substitutions
// are replaced by 1, which is valid as a number and as a size.
func clientCalls(line string) (calls [][]string) {
	line = strings.ReplaceAll(line, "\\\n", " ")
	for _, match := range substitution.FindAllStringSubmatch(line, -1) {
		calls = append(calls, clientCalls(match[1])...)
	}
	var words []string
	for _, token := range append(shellToken.FindAllString(substitution.ReplaceAllString(line, "1"), -1), ";") {
		isClient := len(words) > 0 && (words[0] == "holdfast" || words[0] == "linstor")
		switch {
		case strings.Contains("|;&()", token), token == "--" && !isClient:
			if isClient {
				calls = append(calls, words[1:])
			}
			words = nil
		case token[0] == '#', redirection.MatchString(token), len(words) == 0 && commandPrefix.MatchString(token):
		default:
			words = append(words, strings.NewReplacer(`'`, "", `"`, "").Replace(token))
		}
	}
	return calls
}

func TestCheckArguments(t *testing.T) {
	commands := withoutEffects(all.Commands())
	for line, valid := range map[string]bool{
		"holdfast node list 2>&1 | grep --anything >out # comment": true,
		"holdfast node set-property a Aux/x 'b c' && ls":           true,
		"holdfast node create a \\\n  $ADDRESS --port $PORT":       true,
		"sudo A=b linstor node list --nope":                        false,
		"x=$(holdfast nod3 list)":                                  false,
		"kubectl exec pod -- holdfast node create":                 false,
	} {
		if err := checkArguments(commands, line); (err == nil) != valid {
			t.Errorf("%s: valid = %v, but the result is %v", line, valid, err)
		}
	}
}
