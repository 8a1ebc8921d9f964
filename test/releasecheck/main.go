// Command releasecheck implements "make release-check": it runs the scenarios of the long suites on one commit, and
// prints one table of their results.
//
// Every attempt leaves a log in a directory named after the code, and a record once it has ended. All results are
// derived from these files and from the page of saved results, so resuming is the same as starting.
//
// Wrong data must never be cleared by a retry, and it shows in too many ways to recognize them all. The rule is
// therefore inverted: a failure is final unless the scenario itself declares that it may be retried. A scenario
// communicates through its exit code and these lines of its output:
//
//	RETRYABLE: reason   the failure says nothing about the data, as when a virtual machine does not start
//	FAIL ...            a check has failed, which stands even if the scenario is interrupted later
//	--- SKIP ...        the scenario, or a part of it, has not run
//	MISS ...            a speed target was missed, which is listed but is no failure
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
)

const resultsDir = ".cache/release-check"

func main() {
	pattern := flag.String("run", "", "regular expression that selects scenarios")
	reportOnly := flag.Bool("report", false, "print the recorded results, and run nothing")
	save := flag.Bool("save", false, "write the results of all scenarios to "+pagePath+", and run nothing")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := check(ctx, *pattern, *reportOnly, *save)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "release-check:", err)
		os.Exit(1)
	}
}

func check(ctx context.Context, pattern string, reportOnly, save bool) error {
	if err := checkEnvironment(); err != nil {
		return err
	}
	code, err := cleanCode()
	if err != nil {
		return err
	}
	all, err := catalog()
	if err != nil {
		return err
	}
	selected, err := selectScenarios(all, pattern)
	if err != nil {
		return err
	}
	r := &runner{journal: journal{filepath.Join(resultsDir, code)}, code: code, current: cleanCode, out: os.Stdout}
	if r.saved, err = readPage(pagePath, code); err != nil {
		return err
	}
	if save {
		return r.writePage(pagePath, all)
	}
	var runErr error
	if !reportOnly {
		lock, err := lockResults(resultsDir)
		if err != nil {
			return err
		}
		defer lock.Close()
		defer context.AfterFunc(ctx, func() { fmt.Println("Stopping; the cleanup can take a few minutes.") })()
		runErr = r.runAll(ctx, selected)
	}
	return errors.Join(runErr, r.report(selected, len(all)))
}

func selectScenarios(all []*scenario, pattern string) ([]*scenario, error) {
	names, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("RUN is not a regular expression: %w", err)
	}
	selected := slices.DeleteFunc(slices.Clone(all), func(s *scenario) bool { return !names.MatchString(s.name) })
	if len(selected) == 0 {
		return nil, fmt.Errorf("RUN=%s matches no scenario; 'make release-report' lists their names", pattern)
	}
	return selected, nil
}
