// Package embedded keeps the controller's state in etcd that runs within the controllers
// themselves: nothing has to be installed, and more than half of them have every change
// before it counts.
//
// Invariant: members speak to each other by TLS with certificates of an authority of their
// own; everything else goes through a socket in a folder that only root can enter.
package embedded

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/etcd"
)

// Port is where members reach each other.
const Port = 3380

// Files in a member's folder.
const (
	fileMember      = "member.json"
	fileAuthority   = "ca.pem"
	fileAuthorityID = "ca.key"
	fileCertificate = "member.pem"
	fileKey         = "member.key"
	dirData         = "data"
	fileSocket      = "socket"
)

// identity is who a member is; it is written once.
type identity struct {
	Name string `json:"name"`
	// URL is where other members reach it.
	URL string `json:"url"`
	// Others are the members that it joined, by their names; empty for the first.
	Others map[string]string `json:"others,omitempty"`
}

// Folder is where a member keeps its part of the database.
type Folder string

func (f Folder) file(name string) string { return filepath.Join(string(f), name) }

// Present tells whether this host is a member.
func (f Folder) Present() bool {
	_, err := os.Stat(f.file(fileMember))
	return err == nil
}

func (f Folder) identity() (id identity, err error) {
	text, err := os.ReadFile(f.file(fileMember))
	if err == nil {
		err = json.Unmarshal(text, &id)
	}
	if err != nil {
		return id, fmt.Errorf("read who this member is: %w", err)
	}
	return id, nil
}

// Store is the database with the server that runs for it.
type Store struct {
	*etcd.DB
	server *embed.Etcd
	end    context.CancelFunc
}

var _ store.Shared = (*Store)(nil)

// Open starts this host's member. It waits for as many others as are needed.
func (f Folder) Open(ctx context.Context, log *slog.Logger) (*Store, error) {
	return f.open(ctx, log, false)
}

func (f Folder) open(ctx context.Context, log *slog.Logger, alone bool) (*Store, error) {
	server, err := f.start(ctx, log, alone)
	// Another member may have been invited since the list was read.
	for tries := 0; err != nil && !f.began() && tries < 10 && ctx.Err() == nil; tries++ {
		select {
		case <-time.After(500 * time.Millisecond):
		case <-ctx.Done():
		}
		server, err = f.start(ctx, log, alone)
	}
	if err != nil {
		return nil, err
	}
	if err := f.ready(ctx, server, log); err != nil {
		server.Close()
		return nil, err
	}
	db, err := etcd.Open(ctx, f.source(), log)
	if err != nil {
		server.Close()
		return nil, err
	}
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	s := &Store{DB: db, server: server, end: end}
	go s.watch(life, log)
	go s.promote(life, f)
	return s, nil
}

func (f Folder) start(ctx context.Context, log *slog.Logger, alone bool) (*embed.Etcd, error) {
	cfg, err := f.config(ctx, log)
	if err != nil {
		return nil, err
	}
	cfg.ForceNewCluster = alone
	if c, err := new(net.Dialer).DialContext(ctx, "unix", f.file(fileSocket)); err == nil {
		return nil, errors.Join(errors.New("a controller runs on this host; stop it first"), c.Close())
	}
	// A socket that a dead process has left would be in the way.
	if err := os.Remove(f.file(fileSocket)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("remove the old socket: %w", err)
	}
	server, err := embed.StartEtcd(cfg)
	if err != nil {
		return nil, fmt.Errorf("start this host's part of the database: %w", err)
	}
	return server, nil
}

// Connect uses the database of the controller that runs on this host; running is false where
// none does.
func (f Folder) Connect(ctx context.Context, log *slog.Logger) (db *etcd.DB, running bool, err error) {
	c, err := new(net.Dialer).DialContext(ctx, "unix", f.file(fileSocket))
	if err != nil {
		return nil, false, nil
	}
	if err := c.Close(); err != nil {
		return nil, true, fmt.Errorf("reach the controller on this host: %w", err)
	}
	db, err = etcd.Open(ctx, f.source(), log)
	return db, true, err
}

// source leads to this host's member.
func (f Folder) source() store.Source { return store.Source{URL: "unix://" + f.file(fileSocket)} }

// complain is how often the log says what a member waits for.
const complain = 15 * time.Second

// ready waits until the member can answer.
func (f Folder) ready(ctx context.Context, server *embed.Etcd, log *slog.Logger) error {
	t := time.NewTicker(complain)
	defer t.Stop()
	ready := server.Server.ReadyNotify()
	look := time.NewTicker(100 * time.Millisecond)
	defer look.Stop()
	for {
		select {
		case <-ready:
			ready = nil
		case err := <-server.Err():
			select {
			case <-server.Server.StoppingNotify():
				return errRemoved
			default:
				return fmt.Errorf("run this host's part of the database: %w", err)
			}
		case <-server.Server.StopNotify():
			return errRemoved
		case <-t.C:
			log.Warn("the database waits for other controllers: more than half of them are needed")
		case <-ctx.Done():
			return ctx.Err()
		case <-look.C:
		}
		if ready == nil && !server.Server.IsLearner() {
			return nil
		}
	}
}

var errRemoved = errors.New("this host was removed from the controllers; to add it again, remove its folder and use 'member join'")

// watch says why the database has ended before it was closed.
func (s *Store) watch(ctx context.Context, log *slog.Logger) {
	select {
	case <-ctx.Done():
	case <-s.server.Server.StopNotify():
		if ctx.Err() == nil {
			log.Error("this host's part of the database has ended", "err", errRemoved)
		}
	}
}

// Members returns the name of this member and the names of all members that have ever started.
func (s *Store) Members() (self string, all []string) {
	for _, m := range s.server.Server.Cluster().Members() {
		if m.Name != "" {
			all = append(all, m.Name)
		}
	}
	return s.server.Config().Name, all
}

// Close closes the database and stops the server.
func (s *Store) Close() error {
	s.end()
	err := s.DB.Close()
	s.server.Close()
	return err
}

func (f Folder) config(ctx context.Context, log *slog.Logger) (*embed.Config, error) {
	id, err := f.identity()
	if err != nil {
		return nil, err
	}
	at, err := url.Parse(id.URL)
	if err != nil {
		return nil, fmt.Errorf("read the member's address: %w", err)
	}
	c := embed.NewConfig()
	c.Name, c.Dir = id.Name, f.file(dirData)
	c.AdvertisePeerUrls = []url.URL{*at}
	c.ListenPeerUrls = []url.URL{{Scheme: "https", Host: listenOn(at.Host)}}
	socket := url.URL{Scheme: "unix", Path: f.file(fileSocket)}
	c.ListenClientUrls, c.AdvertiseClientUrls = []url.URL{socket}, []url.URL{socket}
	c.PeerTLSInfo = f.peerTLS()
	others, err := f.present(ctx, id)
	if err != nil {
		return nil, err
	}
	c.InitialClusterToken, c.InitialCluster, c.ClusterState = "holdfast", id.Name+"="+id.URL, embed.ClusterStateFlagNew
	for name, url := range others {
		c.InitialCluster += "," + name + "=" + url
		c.ClusterState = embed.ClusterStateFlagExisting
	}
	c.MaxTxnOps, c.MaxRequestBytes, c.QuotaBackendBytes = 1<<16, 64<<20, 8<<30
	c.MaxLearners = 4
	c.EnableGRPCGateway = false
	c.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zapTo(log))
	return c, nil
}

// listenOn is the address to listen on for one that others use: an address of this host
// stays, and a name stands for all of them.
func listenOn(hostport string) string {
	host, port, err := net.SplitHostPort(hostport)
	if err == nil && net.ParseIP(host) != nil {
		return hostport
	}
	return net.JoinHostPort("0.0.0.0", port)
}
