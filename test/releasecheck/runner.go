package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"
)

var errInterrupted = errors.New("interrupted; repeat the command to resume")

// runner runs scenarios one at a time, because most of them need the host to themselves.
type runner struct {
	journal journal
	saved   savedResults
	code    string
	// current returns the code that is checked out now; see cleanCode.
	current func() (string, error)
	out     io.Writer
	// lastBuild is the most recent build command, and buildFailure describes its failure, if any. Earlier builds are
	// not reused, because the suites overwrite each other's files.
	lastBuild    []string
	buildFailure string
}

func (r *runner) runAll(ctx context.Context, all []*scenario) error {
	for i, s := range all {
		err := r.run(ctx, s, fmt.Sprintf("[%d/%d] %s", i+1, len(all), s.name))
		if ctx.Err() != nil {
			return errInterrupted
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// run attempts a scenario until its result is final or it turns out that it cannot run.
func (r *runner) run(ctx context.Context, s *scenario, label string) error {
	for hasRun := false; ; hasRun = true {
		attempts, err := r.journal.attempts(s)
		if err != nil {
			return err
		}
		result := r.saved.merge(s, evaluate(s, attempts))
		if hasRun {
			fmt.Fprintf(r.out, "%s: %s\n", label, result.status)
		}
		wasSkipped := hasRun && evaluateAttempt(attempts[len(attempts)-1]).status == notRun
		if result.isFinal || wasSkipped || s.blocker != "" {
			return nil
		}
		if s.blocker, err = r.build(ctx, s, label); err != nil || s.blocker != "" {
			return err
		}
		logPath := r.journal.logPath(s, len(attempts)+1)
		fmt.Fprintf(r.out, "%s: running, with the output in %s\n", label, logPath)
		if err := r.attempt(ctx, s, logPath); err != nil {
			return err
		}
	}
}

// build returns a description of the failure if the scenario's build fails. That is not recorded, because the usual
// cause is a download, and nothing has been tested yet.
func (r *runner) build(ctx context.Context, s *scenario, label string) (failure string, err error) {
	if slices.Equal(s.build, r.lastBuild) {
		return r.buildFailure, nil
	}
	r.lastBuild, r.buildFailure = s.build, ""
	if s.build == nil {
		return "", nil
	}
	logPath := filepath.Join(r.journal.dir, s.name, "build.log")
	fmt.Fprintf(r.out, "%s: building\n", label)
	succeeded, err := r.execute(ctx, s.build, logPath)
	if err == nil && !succeeded {
		r.buildFailure = "the build failed; see " + logPath
	}
	return r.buildFailure, err
}

func (r *runner) attempt(ctx context.Context, s *scenario, logPath string) error {
	started := time.Now()
	succeeded, err := r.execute(ctx, s.command, logPath)
	if err != nil {
		return err
	}
	return writeRecord(logPath, record{Code: r.code, Scenario: s.name, Inputs: s.inputs, Started: started,
		Ended: time.Now(), Succeeded: succeeded})
}

// execute runs a command. It returns an error if the exit code says nothing about the commit.
func (r *runner) execute(ctx context.Context, command []string, logPath string) (succeeded bool, err error) {
	succeeded, err = execute(ctx, command, logPath)
	if err := errors.Join(ctx.Err(), err); err != nil {
		return false, err
	}
	code, err := r.current()
	if err != nil {
		return false, fmt.Errorf("the checkout has changed during the run: %w", err)
	}
	if code != r.code {
		return false, errors.New("the checkout has changed during the run; check out the former commit to resume")
	}
	return succeeded, nil
}
