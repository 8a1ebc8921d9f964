package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// pagePath is the page of the documentation that has the results. It is the only file that is not part of the code,
// so that it can be committed during a run, and the run can continue on another host.
const pagePath = "docs/design/release-results.md"

const pageHeader = `# Results of the release check

[` + "`make release-save`" + `](testing.md#make-release-check) generates this page. The results apply only to the code with this
digest, which ` + "`make release-report`" + ` prints for a checkout.

- Code: ` + "`%s`" + `
- Scenarios: %s
`

var (
	pageCode  = regexp.MustCompile("(?m)^- Code: `(\\w+)`$")
	pageInput = regexp.MustCompile("(?m)^- Input: `(.*)`$")
	pageRow   = regexp.MustCompile("(?m)^\\| `(.*)` \\| (.*) \\| (.*) \\| (.*) \\| (.*) \\|$")
)

// savedResults are the final results on the page.
type savedResults struct {
	byScenario map[string]result
	// inputs are those of all hosts, whose builds of the same modules differ.
	inputs []string
}

// readPage returns no results if the page is about other code.
func readPage(path, code string) (saved savedResults, err error) {
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return saved, fmt.Errorf("read the saved results: %w", err)
	}
	text := string(data)
	if firstMatch(pageCode, text) != code {
		return saved, nil
	}
	for _, m := range pageInput.FindAllStringSubmatch(text, -1) {
		saved.inputs = append(saved.inputs, m[1])
	}
	saved.byScenario = map[string]result{}
	for _, m := range pageRow.FindAllStringSubmatch(text, -1) {
		r := result{status: status(m[2]), detail: m[4], isFinal: true}
		if !slices.Contains([]status{passed, passedOnRetry, failed}, r.status) {
			return saved, fmt.Errorf("%s has the unknown result %q for %s; restore the file with git", path, m[2], m[1])
		}
		r.duration, _ = time.ParseDuration(m[3]) // an interrupted failure has none
		if m[5] != "" {
			r.misses = strings.Split(m[5], "; ")
		}
		saved.byScenario[m[1]] = r
	}
	return saved, nil
}

// merge combines the result on this host with the saved one. No pass clears a failure or a retry.
func (saved savedResults) merge(s *scenario, local result) result {
	r, isSaved := saved.byScenario[s.name]
	if !isSaved || (local.status == failed && r.status != failed) {
		return local
	}
	return r
}

// writePage saves the results. A failure that could still be retried on this host becomes final.
func (r *runner) writePage(path string, all []*scenario) error {
	sum, err := r.summarize(all)
	if err != nil {
		return err
	}
	var b strings.Builder
	fmt.Fprintf(&b, pageHeader, r.code, sum.totals())
	for _, input := range sum.inputs {
		fmt.Fprintf(&b, "- Input: `%s`\n", input)
	}
	b.WriteString("\n| Scenario | Result | Time | Detail | Missed speed targets |\n|-|-|-|-|-|\n")
	cell := strings.NewReplacer("|", "/", "`", "'").Replace
	for i, result := range sum.results {
		if result.status != notRun {
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |\n", all[i].name, result.status, result.formatDuration(),
				cell(result.detail), cell(strings.Join(result.misses, "; ")))
		}
	}
	if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
		return fmt.Errorf("save the results: %w", err)
	}
	return nil
}
