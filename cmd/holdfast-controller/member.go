package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/controller/store/etcd/embedded"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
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

// folderOf is where the state is kept if this controller is one of several with a database of
// their own.
func folderOf(c *config.Controller) embedded.Folder {
	return embedded.Folder(filepath.Join(filepath.Dir(c.DB.Path), "members"))
}

// membership is the subcommand "member": several controllers that have the database themselves.
func membership(st daemon.Streams, args []string) int {
	verb := ""
	if len(args) > 0 {
		verb, args = args[0], args[1:]
	}
	c, err := load(args)
	if code, goOn := daemon.Opening(st, program, version.Get().String(), c, err); !goOn {
		return code
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	m := memberCommand{Streams: st, c: c, folder: folderOf(c)}
	switch n := len(c.Rest); {
	case c.DB.Remote():
		err = fmt.Errorf("the controllers share %s; each that is started with the same settings takes part", c.DB.Shown())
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
		err = &config.UsageError{What: memberUsage}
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

func quietly() *slog.Logger { return slog.New(slog.DiscardHandler) }

// create works with a controller that runs, that is stopped, or that has never run.
func (m memberCommand) create(ctx context.Context) error {
	if m.folder.Present() {
		return fmt.Errorf("this host is a member already (%s); see 'holdfast-controller member list'", m.folder)
	}
	address := strings.Join(m.c.Rest, "")
	if err := (order{Verb: "init", To: address}).give(ctx, m.c, m.Out); !errors.Is(err, errNotRunning) {
		return err
	}
	done, err := foundMembers(ctx, m.c, address)
	if err == nil {
		fmt.Fprintln(m.Out, done, "Start the controller first.")
	}
	return err
}

// foundMembers takes the cluster from the file of SQLite into a new folder, which gets its name last: no
// controller starts on a part of the cluster. An empty address is the host's name.
func foundMembers(ctx context.Context, c *config.Controller, address string) (string, error) {
	if c.DB.Remote() {
		return "", fmt.Errorf("it uses %s; 'db move' it to the file first", c.DB.Shown())
	}
	name, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("find this host's name: %w", err)
	}
	folder, draft := string(folderOf(c)), folderOf(c)+".new"
	if err := os.RemoveAll(string(draft)); err != nil {
		return "", fmt.Errorf("remove what a former attempt has left: %w", err)
	}
	defer os.RemoveAll(string(draft))
	if err := draft.Create(name, cmp.Or(address, name)); err != nil {
		return "", err
	}
	db, err := draft.Open(ctx, quietly())
	if err != nil {
		return "", err
	}
	if _, absent := os.Stat(c.DB.Path); !errors.Is(absent, os.ErrNotExist) {
		_, err = copyFinal(ctx, c, dbadmin.Server{Name: folder, Store: db}, false)
	}
	if err = errors.Join(err, db.Close()); err != nil {
		return "", err
	}
	if err := atomicfile.Rename(string(draft), folder); err != nil {
		return "", err
	}
	return fmt.Sprintf("The database is in %s from now on; 'holdfast-controller member add NAME' lets other hosts join.", folder), noteDatabase(c)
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

// dissolveMembers puts the members' folder aside once the file of SQLite has its content.
func dissolveMembers(ctx context.Context, c *config.Controller) (string, error) {
	if _, err := copyFinal(ctx, c, dbadmin.File(c.DB.Path), true); err != nil {
		return "", err
	}
	folder := string(folderOf(c))
	aside := folder + "-until-" + time.Now().UTC().Format("20060102T150405Z")
	if err := atomicfile.Rename(folder, aside); err != nil {
		return "", err
	}
	return fmt.Sprintf("The database is in %s from now on; %s can be removed.", c.DB.Path, aside), noteDatabase(c)
}

func (m memberCommand) add(ctx context.Context) error {
	name := m.c.Rest[0]
	invitation, err := m.folder.Invite(ctx, name, m.c.Rest[len(m.c.Rest)-1])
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
	if err := m.folder.Remove(ctx, m.c.Rest[0]); err != nil {
		return err
	}
	fmt.Fprintf(m.Out, "The others go on without %s. Disable the controller there, and take it out of the clients' lists; then its folder %s can be removed.\n", m.c.Rest[0], m.folder)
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
	if err := m.folder.Alone(ctx, quietly()); err != nil {
		return err
	}
	fmt.Fprintln(m.Out, "This host is the only controller now. Start it. Remove the folder of the former ones before they are started again.")
	return nil
}

// placeOfMember is the database of the controllers, through the one that runs on this host.
func placeOfMember(ctx context.Context, c *config.Controller, f embedded.Folder) (dbadmin.Place, func(), error) {
	server := dbadmin.Server{Name: string(f), Copies: filepath.Dir(c.DB.Path), Former: c.DB.Path, Displace: true}
	db, running, err := f.Connect(ctx, quietly())
	if err != nil {
		return nil, nil, err
	}
	if running {
		server.Store = db
		return server, func() { _ = db.Close() }, nil
	}
	own, err := f.Open(ctx, quietly())
	if err != nil {
		return nil, nil, err
	}
	server.Store = own
	return server, func() { _ = own.Close() }, nil
}
