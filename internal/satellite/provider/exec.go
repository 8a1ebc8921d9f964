package provider

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// ErrMalformedStep is returned for a step that does not specify exactly one action. It indicates a bug in the
// provider that planned the step.
var ErrMalformedStep = errors.New("step must specify exactly one action")

// Execute runs one step. If a command exits with a code that is neither 0 nor listed in OKExitCodes, Execute
// returns a *hostio.ExitError. After any other error the outcome of the step is unknown, and the caller must
// scan again before it continues.
func Execute(ctx context.Context, h hostio.Host, s Step) error {
	actions := 0
	for _, set := range []bool{s.Cmd != nil, s.Write != nil, s.Remove != "", s.Func != nil} {
		if set {
			actions++
		}
	}
	if actions != 1 {
		return fmt.Errorf("%s: %w", s.Why, ErrMalformedStep)
	}
	if s.Precondition != nil {
		if err := s.Precondition(ctx, h); err != nil {
			return fmt.Errorf("%s: %w", s.Why, err)
		}
	}
	switch {
	case s.Cmd != nil:
		return executeCommand(ctx, h, s)
	case s.Write != nil:
		if err := h.WriteFile(ctx, *s.Write); err != nil {
			return fmt.Errorf("%s: write %s: %w", s.Why, s.Write.Path, err)
		}
	case s.Func != nil:
		if err := s.Func(ctx, h); err != nil {
			return fmt.Errorf("%s: %w", s.Why, err)
		}
	default:
		if err := h.Remove(ctx, s.Remove); err != nil {
			return fmt.Errorf("%s: remove %s: %w", s.Why, s.Remove, err)
		}
	}
	return nil
}

func executeCommand(ctx context.Context, h hostio.Host, s Step) error {
	res, err := h.Run(ctx, *s.Cmd)
	if err != nil {
		return fmt.Errorf("%s: run %s: %w", s.Why, s.Cmd.Argv[0], err)
	}
	if res.ExitCode != 0 && !slices.Contains(s.OKExitCodes, res.ExitCode) {
		return fmt.Errorf("%s: %w", s.Why, &hostio.ExitError{Cmd: *s.Cmd, Result: res})
	}
	return nil
}

// String describes the step as a user would perform it manually. It omits the content of a file, which may
// contain a secret.
func (s Step) String() string {
	switch {
	case s.Cmd != nil:
		return s.Cmd.String()
	case s.Write != nil:
		return fmt.Sprintf("write %s (%d bytes)", s.Write.Path, len(s.Write.Data))
	case s.Func != nil:
		return "(done by the satellite)"
	}
	return "remove " + s.Remove
}
