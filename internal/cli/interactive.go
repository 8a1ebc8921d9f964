package cli

import (
	"bufio"
	"context"
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// session is the state of an interactive session.
type session struct {
	active bool
	client *client.Client
	// inTransaction is true between "create-transactional begin" and "create-transactional commit".
	inTransaction    bool
	terminateOnError bool
	queue            []QueuedResource
	done             bool
}

// QueuedResource is a resource that is waiting for "create-transactional commit".
type QueuedResource struct {
	Resource string
	Create   v1.ResourceCreate
}

// BeginTransaction starts a resource creation transaction.
func (c *Call) BeginTransaction(terminateOnError bool) error {
	if !c.App.session.active {
		return Exitf(ExitIllegalState, "Error: Transactions are only possible in interactive mode")
	}
	c.App.session.inTransaction, c.App.session.terminateOnError = true, terminateOnError
	return nil
}

// InTransaction reports whether a resource creation transaction is open.
func (c *Call) InTransaction() bool { return c.App.session.inTransaction }

// Enqueue adds resources to the transaction.
func (c *Call) Enqueue(list ...QueuedResource) {
	c.App.session.queue = append(c.App.session.queue, list...)
}

// EndTransaction ends the transaction and returns the queued resources.
func (c *Call) EndTransaction() ([]QueuedResource, error) {
	s := &c.App.session
	if !s.inTransaction {
		return nil, Exitf(ExitIllegalState,
			"Error: There is no transaction; begin one with 'resource create-transactional begin' in interactive mode")
	}
	list := s.queue
	s.queue, s.inTransaction = nil, false
	return list, nil
}

// Leave aborts the open transaction or, if there is none, ends the interactive session.
func (c *Call) Leave() {
	if c.App.session.inTransaction {
		c.App.session.inTransaction, c.App.session.queue = false, nil
		return
	}
	c.App.session.done = true
}

// Interactive reads and runs commands until the input ends.
func (c *Call) Interactive(ctx context.Context) error {
	a := c.App
	if a.session.active {
		return nil
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	if !c.Globals.Curl {
		if _, err := api.Controller.Version(ctx); err != nil {
			return err
		}
	}
	a.session = session{active: true, client: api}
	defer func() { a.session = session{} }()
	fmt.Fprint(c.Env.Out, a.CommandList(false))
	in := bufio.NewScanner(c.Env.In)
	for !a.session.done {
		c.Printf("%s", c.prompt(api))
		if !in.Scan() {
			c.Printf("\n")
			if err := in.Err(); err != nil {
				return fmt.Errorf("cannot read input: %w", err)
			}
			if !a.session.inTransaction {
				break
			}
			c.Leave()
			break
		}
		words, err := splitWords(in.Text())
		if err != nil {
			fmt.Fprintln(c.Env.Err, "Error:", err)
			continue
		}
		if len(words) > 0 && (words[0] == "linstor" || words[0] == a.Prog) {
			words = words[1:]
		}
		if len(words) == 0 {
			continue
		}
		code := a.execute(ctx, words, c.globalValues, c.conf)
		if code == ExitConnection {
			return &Exit{Code: code}
		}
		if code != ExitOK && a.session.inTransaction && a.session.terminateOnError {
			a.session.inTransaction, a.session.queue = false, nil
			fmt.Fprintln(c.Env.Err, "The transaction was aborted because of the error.")
		}
	}
	return nil
}

func (c *Call) prompt(api *client.Client) string {
	name := "LINSTOR"
	if c.App.session.inTransaction {
		name = "Resource Creation Transaction"
	}
	if c.Globals.Verbose {
		name += "(" + api.Endpoint().String() + ")"
	}
	return name + " ==> "
}

// CommandList returns the overview that list-commands prints.
func (a *App) CommandList(tree bool) string {
	var b strings.Builder
	b.WriteString("Use \"help <command>\" to get help for a specific command.\n\nAvailable commands:\n")
	writeCommands(&b, a.Commands, 0, tree)
	return b.String()
}

func writeCommands(b *strings.Builder, list []*Command, depth int, tree bool) {
	for _, c := range visibleCommands(list) {
		fmt.Fprintf(b, "%s- %s\n", strings.Repeat("  ", depth), label(c))
		if tree {
			writeCommands(b, c.Sub, depth+1, tree)
		}
	}
}

// Help prints the help of the command at path. Without a path, all selects the complete list over the overview.
func (c *Call) Help(path []string, all bool) error {
	if len(path) == 0 {
		fmt.Fprint(c.Env.Out, c.App.help(all))
		return nil
	}
	cmd, full, rest, err := c.App.resolve(path)
	if err != nil {
		return err
	}
	prog := c.App.Prog + " " + strings.Join(full, " ")
	if len(rest) > 0 {
		return &args.Error{Prog: prog, Msg: "unrecognized arguments: " + strings.Join(rest, " ")}
	}
	if cmd.Run == nil {
		fmt.Fprint(c.Env.Out, groupHelp(prog, cmd, c.Env.Width))
		return nil
	}
	s := &args.Spec{Prog: prog, Description: cmd.Short}
	if cmd.Args != nil {
		cmd.Args(s)
	}
	fmt.Fprint(c.Env.Out, s.Help(c.Env.Width))
	if !c.IsLinstor() {
		fmt.Fprint(c.Env.Out, examplesHelp(c.App.Prog, cmd))
	}
	return nil
}
