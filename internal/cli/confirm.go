package cli

import (
	"bufio"
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// DeclareYes declares the option --yes of a command that calls Confirm.
func DeclareYes(s *args.Spec) { s.Flag("-y,--yes", "do not ask for confirmation") }

// MustConfirm reports whether Confirm would need an answer.
func (c *Call) MustConfirm() bool {
	return !c.IsLinstor() && !c.Args.Bool("yes") && !c.Globals.DryRun && !c.Globals.Curl
}

// Confirm asks before an irreversible change, whose consequence is a sentence. Without a terminal, it requires --yes.
func (c *Call) Confirm(ctx context.Context, consequence string) error {
	if !c.MustConfirm() {
		return nil
	}
	if !c.Env.InTTY {
		return Usagef("Error: %s Add --yes to confirm. Nothing was changed.", consequence)
	}
	fmt.Fprintf(c.Env.Err, "%s Continue? [y/N] ", consequence)
	// A read cannot be interrupted, but Ctrl-C must end the question.
	answers := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(c.Env.In).ReadString('\n')
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case answer := <-answers:
		if answer == "y" || answer == "yes" {
			return nil
		}
	case <-ctx.Done():
		fmt.Fprintln(c.Env.Err)
	}
	return Exitf(ExitUnknown, "Nothing was changed.")
}
