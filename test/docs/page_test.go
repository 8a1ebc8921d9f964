package docs

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// The kinds of steps. All but kindFails are also the first word of a marker.
const (
	kindDemo       = "demo"
	kindFails      = "fails"
	kindLab        = "lab"
	kindKubernetes = "kubernetes"
	kindManual     = "manual"
	kindWait       = "wait"
	kindFile       = "file"
)

// step is one command of a page, or a file to write.
type step struct {
	line int
	kind string
	// text is the command, or the content of the file.
	text, file string
}

// parsePage returns the steps of a Markdown page.
func parsePage(text string) ([]step, error) {
	var steps []step
	var errs []error
	lines, marker := strings.Split(text+"\nend", "\n"), ""
	for i := 0; i < len(lines); i++ {
		line := strings.TrimSpace(lines[i])
		if strings.HasPrefix(line, "```") {
			language := strings.TrimLeft(line, "`")
			body, closed := fencedLines(lines[i:], strings.TrimSuffix(line, language))
			found, err := blockSteps(marker, strings.TrimSpace(language), body, i+2)
			if !closed {
				err = errors.New("the block is not closed")
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("line %d: %w", i+1, err))
			}
			steps, marker, i = append(steps, found...), "", i+len(body)+1
			continue
		}
		if line != "" && marker != "" {
			errs = append(errs, fmt.Errorf("line %d: expected a fenced block after the marker %q", i+1, marker))
			marker = ""
		}
		if rest, ok := strings.CutPrefix(line, "<!-- test:"); ok {
			marker = strings.TrimSpace(strings.TrimSuffix(rest, "-->"))
		}
		if command, ok := strings.CutPrefix(marker, kindWait+" "); ok {
			steps, marker = append(steps, step{line: i + 1, kind: kindWait, text: command}), ""
		}
	}
	return steps, errors.Join(errs...)
}

// fencedLines returns the content of the block that lines starts with, without the indentation of its fence.
func fencedLines(lines []string, fence string) (body []string, closed bool) {
	indent, _, _ := strings.Cut(lines[0], "`")
	for _, line := range lines[1:] {
		if strings.TrimSpace(line) == fence {
			return body, true
		}
		body = append(body, strings.TrimPrefix(line, indent))
	}
	return body, false
}

func blockSteps(marker, language string, body []string, firstLine int) ([]step, error) {
	kind, detail, _ := strings.Cut(marker, " ")
	isManual := kind == kindManual && detail != ""
	switch {
	case kind == kindFile && detail != "":
		return []step{{line: firstLine, kind: kindFile, text: strings.Join(body, "\n") + "\n", file: detail}}, nil
	case slices.Contains([]string{"sh", "bash", "shell"}, language) && !strings.HasPrefix(strings.Join(body, ""), "#!"):
		return nil, errors.New("commands belong in a console block")
	case language != "console" && marker == "":
		return nil, nil
	case language != "console":
		return nil, fmt.Errorf("the marker %q needs a console block", marker)
	case !isManual && !slices.Contains([]string{kindDemo, kindDemo + " " + kindFails, kindLab, kindKubernetes}, marker):
		return nil, errors.New("a console block needs the marker demo, demo fails, lab, kubernetes or manual REASON")
	}
	var steps []step
	for i := 0; i < len(body); i++ {
		command, ok := strings.CutPrefix(body[i], "$ ")
		if !ok {
			continue
		}
		s := step{line: firstLine + i, kind: kind, text: command}
		for strings.HasSuffix(body[i], `\`) && i+1 < len(body) {
			i++
			s.text += "\n" + body[i]
		}
		steps = append(steps, s)
	}
	if len(steps) == 0 {
		return nil, errors.New("the console block has no command")
	}
	if kind == kindDemo && detail == kindFails {
		steps[len(steps)-1].kind = kindFails
	}
	return steps, nil
}

func TestParsePage(t *testing.T) {
	got, err := parsePage("<!-- test: file a.toml -->\n```toml\nx = 1\n```\n<!-- test: wait true -->\n" +
		"  <!-- test: demo fails -->\n  ```console\n  $ a \\\n   b\n  output\n  $ c\n  ```\n")
	want := []step{{3, kindFile, "x = 1\n", "a.toml"}, {5, kindWait, "true", ""}, {8, kindDemo, "a \\\n b", ""},
		{11, kindFails, "c", ""}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	for _, page := range []string{
		"```console\n$ a\n```", "```sh\na\n```", "<!-- test: demo -->", "<!-- test: demo -->\n```console\n$ a",
		"<!-- test: manual -->\n```console\n$ a\n```", "<!-- test: demo -->\n```console\na\n```",
		"<!-- test: demo -->\n```text\n$ a\n```", "<!-- test: dmeo -->\n```console\n$ a\n```",
	} {
		if _, err := parsePage(page); err == nil {
			t.Errorf("%q was accepted", page)
		}
	}
}
