package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

const (
	pollInterval = 500 * time.Millisecond
	// outageTimeout is how long a wait tolerates an unreachable controller, for example during a failover.
	outageTimeout = time.Minute
	barWidth      = 20
)

func wait() *cli.Command {
	return &cli.Command{
		Name: "wait", Aliases: []string{"w"},
		Short: "Shows the progress of an operation until it ends, and fails unless it succeeds.",
		Args: func(s *args.Spec) {
			s.Opt("--wait-timeout", "stop waiting after this many seconds").Range(1, 1<<31-1)
			s.Pos("id", idHelp)
		},
		Run: func(ctx context.Context, c *cli.Call) error { return Await(ctx, c, c.Args.Str("id")) },
	}
}

// DeclareWait declares whether a command waits that starts an operation and calls ShowStarted. Waiting is the
// default, except under LINSTOR's names.
func DeclareWait(s *args.Spec) {
	const help = "show the progress until the operation has ended, and fail unless it succeeds"
	if cli.IsLinstor(s.Prog) {
		s.Flag("--wait", help)
		return
	}
	s.Flag("--wait", help+" (default)").Exclusive("wait")
	s.Flag("--no-wait", "return once the operation has started").Exclusive("wait")
}

// ShowStarted prints the reply to a request that starts an operation, and waits for the result; see DeclareWait.
func ShowStarted(ctx context.Context, c *cli.Call, reply *client.Reply, err error) error {
	isNoop := reply != nil && len(reply.RCs) > 0 && reply.RCs[0].RetCode.Number() == v1.InfoNoop.Number()
	if isNoop && err == nil && reply.Ref(v1.RefOperation) == "" {
		return c.ShowChange(reply, nil)
	}
	waitsByDefault := !c.IsLinstor() && !c.Args.Bool("no-wait")
	if waitsByDefault {
		return ShowAndAwait(ctx, c, reply, err)
	}
	return showStarted(ctx, c, reply, err, c.Args.Bool("wait"))
}

// ShowAndAwait is like ShowStarted, but always waits, unless the request had nothing to do.
func ShowAndAwait(ctx context.Context, c *cli.Call, reply *client.Reply, err error) error {
	isNoop := err == nil && reply != nil && reply.Ref(v1.RefOperation) == ""
	return showStarted(ctx, c, reply, err, !isNoop)
}

func showStarted(ctx context.Context, c *cli.Call, reply *client.Reply, err error, wait bool) error {
	id := ""
	switch {
	case c.Globals.DryRun || c.Globals.Curl:
		return c.ShowChange(reply, err)
	case err != nil && wait:
		// With --machine-readable, ShowChange does not fail.
		return cmp.Or[error](c.ShowChange(reply, err), &cli.Exit{Code: cli.ExitAPI})
	case err == nil:
		id = reply.Ref(v1.RefOperation)
	}
	if !wait || !c.Globals.MachineReadable { // which prints only the result
		err = c.ShowChange(reply, err)
	} else if !c.IsLinstor() {
		err = c.ShowProblems(reply.RCs)
	}
	switch {
	case wait && id == "":
		return cli.Exitf(cli.ExitReply, "Error: The operation was started, but the controller is too old for --wait.")
	case wait:
		return cmp.Or(Await(ctx, c, id), err)
	case id != "" && !c.Globals.MachineReadable:
		c.Printf("Follow it with '%s operation wait %s'.\n", c.Prog(), shortID(id))
	}
	return err
}

// AwaitCopy waits for the operation of a clone or a restore if its messages say that it copies data.
func AwaitCopy(ctx context.Context, c *cli.Call, messages []v1.ApiCallRc) (isCopy bool, err error) {
	id := ""
	for _, rc := range messages {
		id, isCopy = cmp.Or(id, rc.ObjRefs[v1.RefOperation]), isCopy || rc.ObjRefs[v1.RefCopyTarget] != ""
	}
	if !isCopy || id == "" || c.Globals.DryRun {
		return false, nil
	}
	if !c.Globals.MachineReadable {
		return true, Await(ctx, c, id)
	}
	// The reply has been printed, and a second JSON document would make the output invalid.
	out := c.Env.Out
	c.Env.Out = io.Discard
	defer func() { c.Env.Out = out }()
	return true, Await(ctx, c, id)
}

// Await waits until an operation has ended, shows its progress on a terminal, and prints its result. It honors
// the command's --wait-timeout. The error is nil only if the operation has succeeded.
func Await(ctx context.Context, c *cli.Call, id string) error {
	api, err := c.API()
	if err != nil {
		return err
	}
	op, err := api.Operations.Get(ctx, id)
	if err != nil || c.Globals.Curl {
		return err
	}
	if op, err = follow(ctx, c, api, op); err != nil {
		return err
	}
	if c.Globals.MachineReadable {
		err = c.PrintJSON(op)
		if !c.IsLinstor() {
			showMessages(c, op)
		}
	} else {
		showMessages(c, op)
		c.Printf("The %s of %s %s after %s.\n", op.Kind, op.Subject,
			strings.Replace(string(op.State), "canceled", "was canceled", 1), duration(c, op))
	}
	return cmp.Or(exitFor(c, op), err)
}

// AwaitQuietly is like Await, for a command that describes the success itself.
func AwaitQuietly(ctx context.Context, c *cli.Call, api *client.Client, id string) error {
	op, err := api.Operations.Get(ctx, id)
	if err != nil {
		return err
	}
	if op, err = follow(ctx, c, api, op); err != nil {
		return err
	}
	showMessages(c, op)
	if op.State == v1.OperationCanceled {
		return cli.Exitf(cli.ExitAPI, "Error: The %s of %s was canceled.", op.Kind, op.Subject)
	}
	return exitFor(c, op)
}

func exitFor(c *cli.Call, op v1.Operation) error {
	warned := len(op.Warnings) > 0 && c.Globals.WarnAsError
	if op.State != v1.OperationSucceeded || warned {
		return &cli.Exit{Code: cli.ExitAPI}
	}
	return nil
}

// follow polls an operation until it has ended.
func follow(ctx context.Context, c *cli.Call, api *client.Client, op v1.Operation) (v1.Operation, error) {
	defer c.ShowProgress("")
	continues := fmt.Sprintf("The operation continues. Follow it with '%[1]s operation wait %[2]s', "+
		"or stop it with '%[1]s operation cancel %[2]s'.", c.Prog(), shortID(op.ID))
	start, lastResponse := c.Env.Now(), c.Env.Now()
	for op.State == v1.OperationRunning {
		c.ShowProgress(statusLine(op))
		if limit := c.Args.Int("wait-timeout"); limit > 0 && c.Env.Now().Sub(start).Seconds() >= float64(limit) {
			return op, cli.Exitf(cli.ExitTimeout, "Error: Timed out; the last phase was: %s. %s", op.Phase, continues)
		}
		c.Env.Sleep(pollInterval)
		current, err := api.Operations.Get(ctx, op.ID)
		switch {
		case ctx.Err() != nil:
			return op, cli.Exitf(cli.ExitUnknown, "Interrupted. %s", continues)
		case err == nil:
			op, lastResponse = current, c.Env.Now()
		case !isOutage(err) || c.Env.Now().Sub(lastResponse) > outageTimeout:
			return op, err
		}
	}
	return op, nil
}

// isOutage reports whether a request failed because no controller is serving.
func isOutage(err error) bool {
	api, responded := errors.AsType[*client.APIError](err)
	return !responded || api.Status >= 500
}

func statusLine(op v1.Operation) string {
	if op.Progress == nil {
		return op.Kind + ": " + op.Phase
	}
	done := min(max(op.Progress.Percent, 0), 100) * barWidth / 100
	return fmt.Sprintf("%s [%s%s] %s", op.Kind, strings.Repeat("#", done), strings.Repeat("-", barWidth-done),
		progress(op.Progress))
}

// progress formats the percentage, the rate and the remaining time, as far as they are known.
func progress(p *v1.BackupProgress) string {
	if p == nil {
		return ""
	}
	text := fmt.Sprintf("%d%%", p.Percent)
	if p.RateKiB > 0 {
		text += ", " + cli.FormatSize(p.RateKiB) + "/s"
	}
	if p.RemainingMS > 0 {
		text += ", " + (time.Duration(p.RemainingMS) * time.Millisecond).Round(time.Second).String() + " left"
	}
	return text
}
