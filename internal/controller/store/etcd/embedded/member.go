// Package embedded stores the controller's state in an etcd cluster that runs inside the controllers. Nothing
// else has to be installed, and a change is committed only once a majority of the controllers have it.
//
// Invariant: members communicate over TLS, with certificates from their own CA. All other access goes through
// a socket in a directory that only root can access.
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
	"sync"
	"time"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/etcd"
)

// Port is the TCP port on which members communicate.
const Port = 3380

// Files in a member's directory.
const (
	fileMember      = "member.json"
	fileCACert      = "ca.pem"
	fileCAKey       = "ca.key" // only on the first member, until the first rotation
	fileCredentials = "member.pem"
	fileLegacyKey   = "member.key"
	fileRevoked     = "revoked.crl"
	dirData         = "data"
	fileSocket      = "socket"
)

// identity describes a member. It is written once.
type identity struct {
	Name string `json:"name"`
	// URL is the address at which other members reach this member.
	URL string `json:"url"`
	// Others holds the URLs of the members that existed when this member joined, by name. It is empty for the
	// first member.
	Others map[string]string `json:"others,omitempty"`
}

// Dir is the directory in which a member stores its identity and its replica of the database.
type Dir string

func (d Dir) file(name string) string { return filepath.Join(string(d), name) }

// IsMember reports whether this host is a member.
func (d Dir) IsMember() bool {
	_, err := os.Stat(d.file(fileMember))
	return err == nil
}

func (d Dir) identity() (id identity, err error) {
	text, err := os.ReadFile(d.file(fileMember))
	if err == nil {
		err = json.Unmarshal(text, &id)
	}
	if err != nil {
		return id, fmt.Errorf("cannot read the member's identity: %w", err)
	}
	return id, nil
}

// Store is the database together with its embedded etcd server.
type Store struct {
	*etcd.DB
	server *embed.Etcd
	cancel context.CancelFunc
	// restart is the channel of RestartNeeded. following counts the goroutine that writes the member's files.
	restart   chan struct{}
	following sync.WaitGroup
}

var _ store.Shared = (*Store)(nil)

// Open starts this host's member and waits until the cluster has a quorum.
func (d Dir) Open(ctx context.Context, log *slog.Logger) (*Store, error) {
	return d.open(ctx, log, false)
}

func (d Dir) open(ctx context.Context, log *slog.Logger, forceNew bool) (*Store, error) {
	trusted, err := os.ReadFile(d.file(fileCACert))
	if err = errors.Join(err, d.prepareTLS()); err != nil {
		return nil, fmt.Errorf("cannot read the member's certificates: %w", err)
	}
	server, err := d.start(ctx, log, forceNew)
	// Retry a first start, because another member may have been invited since the member list was read.
	for tries := 0; err != nil && tries < 10; tries++ {
		if d.hasStarted() || ctx.Err() != nil {
			break
		}
		select {
		case <-time.After(500 * time.Millisecond):
		case <-ctx.Done():
		}
		server, err = d.start(ctx, log, forceNew)
	}
	if err != nil {
		return nil, err
	}
	if err := d.waitReady(ctx, server, log); err != nil {
		server.Server.HardStop() // Close would wait for the server to become ready
		server.Close()
		return nil, err
	}
	db, err := etcd.Open(ctx, d.source(), log)
	if err != nil {
		server.Close()
		return nil, err
	}
	db.NextElection = server.Server.LeaderChangedNotify
	bgCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s := &Store{DB: db, server: server, cancel: cancel, restart: make(chan struct{})}
	go s.watch(bgCtx, log)
	go s.promoteLearners(bgCtx, d)
	s.following.Go(func() { s.followTrust(bgCtx, d, trusted, log) })
	return s, nil
}

func (d Dir) start(ctx context.Context, log *slog.Logger, forceNew bool) (*embed.Etcd, error) {
	cfg, err := d.config(ctx, log)
	if err != nil {
		return nil, err
	}
	cfg.ForceNewCluster = forceNew
	if c, err := new(net.Dialer).DialContext(ctx, "unix", d.file(fileSocket)); err == nil {
		return nil, errors.Join(errors.New("a controller is running on this host; stop it first"), c.Close())
	}
	// A stale socket from a dead process would prevent the server from listening.
	if err := os.Remove(d.file(fileSocket)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("cannot remove the stale socket: %w", err)
	}
	server, err := embed.StartEtcd(cfg)
	if err != nil {
		return nil, fmt.Errorf("cannot start the embedded etcd server: %w", err)
	}
	return server, nil
}

// Connect connects to the database of the controller that runs on this host. If no controller is running, it
// returns running == false.
func (d Dir) Connect(ctx context.Context, log *slog.Logger) (db *etcd.DB, running bool, err error) {
	c, err := new(net.Dialer).DialContext(ctx, "unix", d.file(fileSocket))
	if err != nil {
		return nil, false, nil
	}
	if err := c.Close(); err != nil {
		return nil, true, fmt.Errorf("cannot connect to the controller on this host: %w", err)
	}
	db, err = etcd.Open(ctx, d.source(), log)
	return db, true, err
}

// source returns the address of this host's member.
func (d Dir) source() store.Source { return store.Source{URL: "unix://" + d.file(fileSocket)} }

// waitLogInterval is how often a member logs that it is waiting for a quorum.
const waitLogInterval = 15 * time.Second

// waitReady waits until the member can serve requests.
func (d Dir) waitReady(ctx context.Context, server *embed.Etcd, log *slog.Logger) error {
	t := time.NewTicker(waitLogInterval)
	defer t.Stop()
	ready := server.Server.ReadyNotify()
	poll := time.NewTicker(100 * time.Millisecond)
	defer poll.Stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		if d.awaitRejection(ctx, server) {
			cancel(errRemoved)
		}
	}()
	for {
		select {
		case <-ready:
			ready = nil
		case err := <-server.Err():
			select {
			case <-server.Server.StoppingNotify():
				return errRemoved
			default:
				return fmt.Errorf("the embedded etcd server failed: %w", err)
			}
		case <-server.Server.StopNotify():
			return errRemoved
		case <-t.C:
			log.Warn("waiting for a majority of the controllers")
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-poll.C:
		}
		if ready == nil && !server.Server.IsLearner() {
			return nil
		}
	}
}

var errRemoved = errors.New("this host was removed from the controller cluster; to add it again, " +
	"delete its member directory and run 'member join'")

// watch logs an error if the server stops before the store is closed.
func (s *Store) watch(ctx context.Context, log *slog.Logger) {
	select {
	case <-ctx.Done():
	case <-s.server.Server.StopNotify():
		if ctx.Err() == nil {
			log.Error("embedded etcd server stopped", "err", errRemoved)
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
	s.cancel()
	s.following.Wait()
	err := s.DB.Close()
	s.server.Close()
	return err
}

func (d Dir) config(ctx context.Context, log *slog.Logger) (*embed.Config, error) {
	id, err := d.identity()
	if err != nil {
		return nil, err
	}
	peerURL, err := url.Parse(id.URL)
	if err != nil {
		return nil, fmt.Errorf("cannot parse the member's address: %w", err)
	}
	c := embed.NewConfig()
	c.Name, c.Dir = id.Name, d.file(dirData)
	c.AdvertisePeerUrls = []url.URL{*peerURL}
	c.ListenPeerUrls = []url.URL{{Scheme: "https", Host: listenAddress(peerURL.Host)}}
	socket := url.URL{Scheme: "unix", Path: d.file(fileSocket)}
	c.ListenClientUrls, c.AdvertiseClientUrls = []url.URL{socket}, []url.URL{socket}
	c.PeerTLSInfo = d.peerTLS()
	others, err := d.currentPeers(ctx, id)
	if err != nil {
		return nil, err
	}
	c.InitialClusterToken = "holdfast"
	c.InitialCluster = id.Name + "=" + id.URL
	c.ClusterState = embed.ClusterStateFlagNew
	for name, url := range others {
		c.InitialCluster += "," + name + "=" + url
		c.ClusterState = embed.ClusterStateFlagExisting
	}
	// An election takes one to two times ElectionMs, and should end before the controller's lease does.
	c.TickMs, c.ElectionMs = 50, 600
	c.MaxTxnOps = 1 << 16
	c.MaxRequestBytes = 64 << 20
	c.QuotaBackendBytes = 8 << 30
	c.MaxLearners = 4
	c.EnableGRPCGateway = false
	c.ZapLoggerBuilder = embed.NewZapLoggerBuilder(newZapLogger(log))
	return c, nil
}

// listenAddress returns the address to listen on for an advertised address. An IP address is used as is; a
// host name means all addresses of this host.
func listenAddress(hostport string) string {
	host, port, err := net.SplitHostPort(hostport)
	if err == nil && net.ParseIP(host) != nil {
		return hostport
	}
	return net.JoinHostPort("0.0.0.0", port)
}
