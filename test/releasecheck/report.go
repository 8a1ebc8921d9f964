package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

var errNotPassed = errors.New("not every scenario has passed")

// report prints the results of the selected scenarios, of total in all. It returns errNotPassed unless each has passed.
func (r *runner) report(selected []*scenario, total int) error {
	counts := map[status]int{}
	var misses, inputs []string
	table := tabwriter.NewWriter(r.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nSCENARIO\tRESULT\tTIME\tDETAIL")
	for _, s := range selected {
		attempts, err := r.journal.attempts(s)
		if err != nil {
			return err
		}
		result := evaluate(s, attempts)
		counts[result.status]++
		duration := "-"
		if result.duration > 0 {
			duration = result.duration.Round(time.Second).String()
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", s.name, result.status, duration, result.detail)
		for _, miss := range result.misses {
			misses = append(misses, s.name+": "+miss)
		}
		if result.status == passed || result.status == passedOnRetry {
			inputs = append(inputs, s.inputs...)
		}
	}
	if err := table.Flush(); err != nil {
		return fmt.Errorf("print the results: %w", err)
	}
	slices.Sort(inputs)
	r.printList("External inputs of the scenarios that passed", slices.Compact(inputs))
	r.printList("Missed speed targets, which do not fail the run", misses)
	fmt.Fprintf(r.out, "\nCommit %s: %d passed, %d passed only on retry, %d failed, %d not run\n",
		r.commit, counts[passed], counts[passedOnRetry], counts[failed], counts[notRun])
	if len(selected) < total {
		fmt.Fprintf(r.out, "RUN selected %d of %d scenarios; 'make release-report' shows all.\n", len(selected), total)
	}
	if counts[failed]+counts[notRun] > 0 {
		return errNotPassed
	}
	return nil
}

func (r *runner) printList(heading string, items []string) {
	if len(items) > 0 {
		fmt.Fprintf(r.out, "\n%s:\n  %s\n", heading, strings.Join(items, "\n  "))
	}
}
