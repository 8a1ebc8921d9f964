package main

import (
	"os"
	"testing"
)

// moveToAnotherHost saves the results, and discards the journal.
func moveToAnotherHost(t *testing.T, s *scenario, code string) {
	t.Helper()
	r := newRunner()
	r.code = code
	if err := r.writePage("page.md", []*scenario{s}); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(r.journal.dir); err != nil {
		t.Fatal(err)
	}
}

func TestSavedResultsAreKept(t *testing.T) {
	for name, c := range map[string]struct {
		scripts []string
		want    string
	}{
		"pass":          {[]string{"true"}, "passed|module 1"},
		"missed target": {[]string{"echo 'MISS  start 5 s'"}, "passed|suite/one: start 5 s"},
		"retry":         {[]string{timeout, "true"}, "passed only on retry|slow"},
		"failure":       {[]string{"false"}, "FAILED|1 failed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			s := scripted(c.scripts...)
			s.inputs = []string{"module 1"}
			expect(t, *s, c.want, len(c.scripts))
			moveToAnotherHost(t, s, "abc")
			s.inputs = []string{"another build of module 1"}
			expect(t, *s, c.want, len(c.scripts))
		})
	}
}

func TestSavedResultsOfOtherCodeDoNotCount(t *testing.T) {
	t.Chdir(t.TempDir())
	s := scripted("true", "false")
	expect(t, *s, "passed", 1)
	moveToAnotherHost(t, s, "other")
	expect(t, *s, "FAILED", 2)
}

func TestPassClearsNoFailureOfAnotherHost(t *testing.T) {
	s := &scenario{name: "one"}
	for _, pair := range [][2]status{{passed, failed}, {failed, passed}} {
		saved := savedResults{byScenario: map[string]result{s.name: {status: pair[0]}}}
		if got := saved.merge(s, result{status: pair[1]}).status; got != failed {
			t.Errorf("saved %s and local %s give %s", pair[0], pair[1], got)
		}
	}
}

func TestCodeExcludesOnlyThePage(t *testing.T) {
	t.Chdir(t.TempDir())
	codeAfter := func(script string) string {
		t.Helper()
		const commit = " && git add -A && git -c user.name=a -c user.email=a@example.org commit -qm change"
		if _, err := output("sh", "-c", script+commit); err != nil {
			t.Fatal(err)
		}
		code, err := cleanCode()
		if err != nil {
			t.Fatal(err)
		}
		return code
	}
	first := codeAfter("git init -q && mkdir -p docs/design && echo 1 >docs/index.md")
	if codeAfter("echo 1 >"+pagePath) != first {
		t.Error("the page has changed the digest")
	}
	if codeAfter("echo 2 >docs/index.md") == first {
		t.Error("another file has not changed the digest")
	}
}
