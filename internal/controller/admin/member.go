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

const memberUsage = `expected one of these commands:
  member init [ADDRESS]         make this controller the first member of a high-availability cluster
  member add NAME [ADDRESS]     add a host and print its invitation
  member join                   join the cluster with an invitation read from standard input
  member remove NAME            remove a member; to withdraw an invitation, give its ADDRESS
  member rotate-ca              replace the members' certificate authority; each member restarts once
  member list                   list the members
  member force-new-cluster      recover after permanently losing more than half of the members
  member dissolve               move the last member, which must be running, back to SQLite
ADDRESS is the address at which the other controllers reach the host (default: the host's name).
Daemon options, such as -c DIR, must precede NAME.`

// Member implements the "member" subcommand, which manages highly available controllers with an embedded etcd
// database.
func Member(st daemon.Streams, args []string) int {
	if daemon.WantsHelp(args) {
		return printHelp(st, memberUsage)
	}
	verb := ""
	if len(args) > 0 {
		verb, args = args[0], args[1:]
	}
	c, err := Load(args)
	if code, proceed := daemon.HandleStartup(st, binaryName, version.Get().String(), c, err); !proceed {
		return code
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	m := memberCommand{Streams: st, settings: c, dir: dbconfig.MemberDir(c)}
	switch n := len(c.Args); {
	case c.DB.IsRemote():
		err = fmt.Errorf("the controllers share the external database %s; to add a controller, "+
			"start it with the same settings", c.DB.RedactedURL())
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
	case verb == "rotate-ca" && n == 0:
		err = m.rotateCA(ctx)
	case verb == "force-new-cluster" && n == 0:
		err = m.forceNewCluster(ctx)
	case verb == "dissolve" && n == 0:
		err = m.dissolve(ctx)
	default:
		err = &config.UsageError{Message: memberUsage}
	}
	if _, ok := errors.AsType[*config.UsageError](err); ok {
		return daemon.Fail(st.Err, daemon.ExitUsage, binaryName, err)
	}
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitCritical, binaryName, err)
	}
	return daemon.ExitOK
}

type memberCommand struct {
	daemon.Streams
	settings *config.Controller
	dir      embedded.Dir
}

// create makes this host the first member. The controller may be running, stopped, or never have run.
func (m memberCommand) create(ctx context.Context) error {
	if m.dir.IsMember() {
		return fmt.Errorf("this host is already a member (%s); see 'holdfast-controller member list'", m.dir)
	}
	address := strings.Join(m.settings.Args, "")
	if err := (controlRequest{Verb: "init", To: address}).send(ctx, m.settings, m.Out); !errors.Is(err, errNotRunning) {
		return err
	}
	message, err := dbconfig.InitMembers(ctx, m.settings, address)
	if err == nil {
		fmt.Fprintln(m.Out, message, "Start the controller first.")
	}
	return err
}

func (m memberCommand) dissolve(ctx context.Context) error {
	members, err := m.dir.List(ctx)
	if err != nil {
		return err
	}
	if len(members) > 1 {
		return fmt.Errorf("there are %d members; remove the other members first with 'holdfast-controller member "+
			"remove NAME'", len(members))
	}
	return controlRequest{Verb: "dissolve"}.send(ctx, m.settings, m.Out)
}

func (m memberCommand) add(ctx context.Context) error {
	name := m.settings.Args[0]
	invitation, err := m.dir.Invite(ctx, name, m.settings.Args[len(m.settings.Args)-1])
	if err != nil {
		return err
	}
	fmt.Fprintf(m.Err, "On %s, run 'holdfast-controller member join' with this invitation on standard input, "+
		"then start the controller within an hour. Keep the invitation secret.\n", name)
	fmt.Fprintln(m.Out, invitation)
	return nil
}

func (m memberCommand) join() error {
	name, err := m.dir.Join(m.In)
	if err != nil {
		return err
	}
	fmt.Fprintf(m.Out,
		"This host is now the controller %s. Start it with: systemctl enable --now holdfast-controller\n", name)
	return nil
}

func (m memberCommand) remove(ctx context.Context) error {
	if err := m.dir.Remove(ctx, m.settings.Args[0]); err != nil {
		return err
	}
	fmt.Fprintf(m.Out,
		"Member %s was removed. Disable the controller on that host and remove it from the clients' controller "+
			"lists. You can then delete its directory %s.\n", m.settings.Args[0], m.dir)
	fmt.Fprintln(m.Out, "Its certificate and its root token are revoked, but its disk has the keys of both "+
		"certificate authorities. Unless you erase it, run 'holdfast-controller member rotate-ca' and then "+
		"'holdfast controller rotate-ca'.")
	return nil
}

func (m memberCommand) rotateCA(ctx context.Context) error {
	started, err := m.dir.RotateCA(ctx)
	if err != nil {
		return err
	}
	if !started {
		return errors.New("a rotation is already in progress; 'holdfast-controller member list' shows the members " +
			"that it is waiting for")
	}
	fmt.Fprintln(m.Out, "The rotation has started, and the members restart one at a time. It is complete when "+
		"'holdfast-controller member list' no longer mentions the previous CA.")
	return nil
}

func (m memberCommand) list(ctx context.Context) error {
	members, err := m.dir.List(ctx)
	if err != nil {
		return err
	}
	w := tabwriter.NewWriter(m.Out, 0, 0, 2, ' ', 0)
	for _, member := range members {
		state := strings.Trim(member.State+", "+member.Rotation, ", ")
		fmt.Fprintf(w, "%s\t%s\t%s\n", member.Name, member.URL, state)
	}
	return w.Flush()
}

func (m memberCommand) forceNewCluster(ctx context.Context) error {
	if err := m.dir.ForceNewCluster(ctx, slog.New(slog.DiscardHandler)); err != nil {
		return err
	}
	fmt.Fprintln(m.Out,
		"This host is now the only controller. Start it. Delete the member directory and the root token on the "+
			"former members before you start them again.\nThe latest changes may be missing: check 'holdfast "+
			"status', and repeat recent revocations of tokens and nodes.")
	return nil
}
