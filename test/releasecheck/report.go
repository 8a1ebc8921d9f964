package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
)

var errNotPassed = errors.New("not every scenario has passed")

// summary has the results of a list of scenarios, in its order.
type summary struct {
	results []result
	counts  map[status]int
	// inputs are those of the scenarios that have passed.
	inputs []string
}

func (r *runner) summarize(all []*scenario) (summary, error) {
	sum := summary{counts: map[status]int{}, inputs: slices.Clone(r.saved.inputs)}
	for _, s := range all {
		attempts, err := r.journal.attempts(s)
		if err != nil {
			return sum, err
		}
		local := evaluate(s, attempts)
		if local.status == passed || local.status == passedOnRetry {
			sum.inputs = append(sum.inputs, s.inputs...)
		}
		result := r.saved.merge(s, local)
		sum.results = append(sum.results, result)
		sum.counts[result.status]++
	}
	slices.Sort(sum.inputs)
	sum.inputs = slices.Compact(sum.inputs)
	return sum, nil
}

func (s summary) totals() string {
	return fmt.Sprintf("%d passed, %d passed only on retry, %d failed, %d not run",
		s.counts[passed], s.counts[passedOnRetry], s.counts[failed], s.counts[notRun])
}

// report prints the results of the selected scenarios, of total in all. It returns errNotPassed unless each has passed.
func (r *runner) report(selected []*scenario, total int) error {
	sum, err := r.summarize(selected)
	if err != nil {
		return err
	}
	var misses []string
	table := tabwriter.NewWriter(r.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nSCENARIO\tRESULT\tTIME\tDETAIL")
	for i, result := range sum.results {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", selected[i].name, result.status, result.formatDuration(), result.detail)
		for _, miss := range result.misses {
			misses = append(misses, selected[i].name+": "+miss)
		}
	}
	if err := table.Flush(); err != nil {
		return fmt.Errorf("print the results: %w", err)
	}
	r.printList("External inputs of the scenarios that passed", sum.inputs)
	r.printList("Missed speed targets, which do not fail the run", misses)
	fmt.Fprintf(r.out, "\nCode %s: %s\n", r.code, sum.totals())
	if len(selected) < total {
		fmt.Fprintf(r.out, "RUN selected %d of %d scenarios; 'make release-report' shows all.\n", len(selected), total)
	}
	if sum.counts[failed]+sum.counts[notRun] > 0 {
		return errNotPassed
	}
	return nil
}

func (r *runner) printList(heading string, items []string) {
	if len(items) > 0 {
		fmt.Fprintf(r.out, "\n%s:\n  %s\n", heading, strings.Join(items, "\n  "))
	}
}
