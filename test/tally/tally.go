package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

const modulePrefix = "github.com/holdfast-storage/holdfast/"

// event is one line of "go test -json"; see "go doc test2json".
type event struct {
	Action, Package, Test, Output string
}

// tally accumulates the results of a run.
type tally struct {
	out     io.Writer
	allowed *skipList
	// running holds the output so far by package and test. The empty test name stands for the package.
	running         map[string]map[string][]string
	passed, skipped int
	failures        []string
}

func newTally(out io.Writer) *tally {
	return &tally{out: out, running: map[string]map[string][]string{}}
}

func (t *tally) read(in io.Reader) error {
	decoder := json.NewDecoder(in)
	for {
		var e event
		err := decoder.Decode(&e)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the output of go test -json: %w", err)
		}
		t.add(e)
	}
}

func (t *tally) add(e event) {
	pkg := strings.TrimPrefix(e.Package, modulePrefix)
	switch e.Action {
	case "build-output":
		fmt.Fprint(t.out, e.Output)
	case "start", "output":
		if t.running[pkg] == nil {
			t.running[pkg] = map[string][]string{}
		}
		if !strings.HasPrefix(e.Output, "=== ") {
			t.running[pkg][e.Test] = append(t.running[pkg][e.Test], e.Output)
		}
	case "pass", "fail", "skip":
		if e.Test == "" {
			t.endPackage(pkg, e.Action)
		} else {
			t.endTest(pkg, e.Test, e.Action)
		}
	}
}

func (t *tally) endTest(pkg, test, action string) {
	name := pkg + ":" + test
	output := strings.Join(t.running[pkg][test], "")
	delete(t.running[pkg], test)
	switch {
	case action == "pass":
		t.passed++
	case action == "fail":
		fmt.Fprint(t.out, output)
		t.failures = append(t.failures, name)
	case t.allowed.allows(name, output):
		t.skipped++
	default:
		fmt.Fprint(t.out, output)
		t.failures = append(t.failures, name+" was skipped for a reason that is not in "+t.allowed.path)
	}
}

func (t *tally) endPackage(pkg, action string) {
	outputs := t.running[pkg]
	delete(t.running, pkg)
	if own := outputs[""]; action == "pass" && len(own) > 0 {
		fmt.Fprint(t.out, strings.Replace(own[len(own)-1], modulePrefix, "", 1))
	}
	if action != "fail" {
		return
	}
	// After a crash or a timeout, the cause is in the output of a test that has not ended.
	for _, test := range slices.Backward(slices.Sorted(maps.Keys(outputs))) {
		fmt.Fprint(t.out, strings.Join(outputs[test], ""))
	}
	if !slices.ContainsFunc(t.failures, func(name string) bool { return strings.HasPrefix(name, pkg+":") }) {
		t.failures = append(t.failures, pkg)
	}
}

// finish prints the summary and reports whether the run has passed.
func (t *tally) finish() bool {
	for _, pkg := range slices.Sorted(maps.Keys(t.running)) {
		t.endPackage(pkg, "fail")
	}
	if t.passed == 0 && len(t.failures) == 0 {
		t.failures = append(t.failures, "no test has run")
	}
	fmt.Fprintln(t.out)
	for _, name := range t.failures {
		fmt.Fprintln(t.out, "FAIL", name)
	}
	fmt.Fprintf(t.out, "%d passed, %d failed, %d skipped\n", t.passed, len(t.failures), t.skipped)
	return len(t.failures) == 0
}
