package admin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"text/tabwriter"

	"github.com/holdfast-storage/holdfast/internal/controller/store/dbconfig"
	"github.com/holdfast-storage/holdfast/internal/controller/store/etcd/embedded"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
)

const memberUsage = `write one of
  member init [ADDRESS]         let this host's controller be the first of several
  member add NAME [ADDRESS]     let a host join, and print the invitation for it
  member join                   join with an invitation, which is read from standard input
  member remove NAME            go on without a host; an invitation is withdrawn by its ADDRESS
  member list                   show the members
  member force-new-cluster      go on where more than half of the members are lost for good
  member dissolve               take the last member, which runs, back to the file of SQLite
ADDRESS is where the other controllers reach the host; without it they use its name.
The options of the daemon, such as -c DIR, come before NAME.`

// Member is the subcommand "member": several controllers that have the database themselves.
func Member(st daemon.Streams, args []string) int {
	verb := ""
	if len(args) > 0 {
		verb, args = args[0], args[1:]
	}
	c, err := Load(args)
	if code, goOn := daemon.HandleStartup(st, program, version.Get().String(), c, err); !goOn {
		return code
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	m := memberCommand{Streams: st, c: c, folder: dbconfig.MemberDir(c)}
	switch n := len(c.Args); {
	case c.DB.IsRemote():
		err = fmt.Errorf("the controllers share %s; each that is started with the same settings takes part", c.DB.RedactedURL())
	case verb == "init" && n <= 1:
		err = m.create(ctx)
	case verb == "add" && (n == 1 || n == 2):
		err = m.add(ctx)
	case verb == "join" && n == 0:
		err = m.join()
	case verb == "remove" && n == 1:
		err = m.remove(ctx)
	case verb == "list" && n == 0:
		err = m.list(ctx)
	case verb == "force-new-cluster" && n == 0:
		err = m.alone(ctx)
	case verb == "dissolve" && n == 0:
		err = m.dissolve(ctx)
	default:
		err = &config.UsageError{Message: memberUsage}
	}
	if _, ok := errors.AsType[*config.UsageError](err); ok {
		return daemon.Fail(st.Err, daemon.ExitUsage, program, err)
	}
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitCritical, program, err)
	}
	return daemon.ExitOK
}

type memberCommand struct {
	daemon.Streams
	c      *config.Controller
	folder embedded.Folder
}

// create works with a controller that runs, that is stopped, or that has never run.
func (m memberCommand) create(ctx context.Context) error {
	if m.folder.Present() {
		return fmt.Errorf("this host is a member already (%s); see 'holdfast-controller member list'", m.folder)
	}
	address := strings.Join(m.c.Args, "")
	if err := (order{Verb: "init", To: address}).give(ctx, m.c, m.Out); !errors.Is(err, errNotRunning) {
		return err
	}
	done, err := dbconfig.InitMembers(ctx, m.c, address)
	if err == nil {
		fmt.Fprintln(m.Out, done, "Start the controller first.")
	}
	return err
}

func (m memberCommand) dissolve(ctx context.Context) error {
	all, err := m.folder.List(ctx)
	if err != nil {
		return err
	}
	if len(all) > 1 {
		return fmt.Errorf("there are %d members; remove the other members first with 'holdfast-controller member remove NAME'", len(all))
	}
	return order{Verb: "dissolve"}.give(ctx, m.c, m.Out)
}

func (m memberCommand) add(ctx context.Context) error {
	name := m.c.Args[0]
	invitation, err := m.folder.Invite(ctx, name, m.c.Args[len(m.c.Args)-1])
	if err != nil {
		return err
	}
	fmt.Fprintf(m.Err, "On %s, run 'holdfast-controller member join' with this as its input, and start the controller. It is secret.\n", name)
	fmt.Fprintln(m.Out, invitation)
	return nil
}

func (m memberCommand) join() error {
	name, err := m.folder.Join(m.In)
	if err != nil {
		return err
	}
	fmt.Fprintf(m.Out, "This host is the controller %s from now on. Start it: systemctl enable --now holdfast-controller\n", name)
	return nil
}

func (m memberCommand) remove(ctx context.Context) error {
	if err := m.folder.Remove(ctx, m.c.Args[0]); err != nil {
		return err
	}
	fmt.Fprintf(m.Out, "The others go on without %s. Disable the controller there, and take it out of the clients' lists; then its folder %s can be removed.\n", m.c.Args[0], m.folder)
	return nil
}

func (m memberCommand) list(ctx context.Context) error {
	all, err := m.folder.List(ctx)
	if err != nil {
		return err
	}
	w := tabwriter.NewWriter(m.Out, 0, 0, 2, ' ', 0)
	for _, x := range all {
		fmt.Fprintf(w, "%s\t%s\t%s\n", x.Name, x.URL, x.State)
	}
	return w.Flush()
}

func (m memberCommand) alone(ctx context.Context) error {
	if err := m.folder.Alone(ctx, slog.New(slog.DiscardHandler)); err != nil {
		return err
	}
	fmt.Fprintln(m.Out, "This host is the only controller now. Start it. Remove the folder of the former ones before they are started again.")
	return nil
}
