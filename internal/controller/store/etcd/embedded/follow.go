package embedded

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
)

const (
	// trustInterval is how often a member compares its files with the trust record.
	trustInterval = time.Second
	// invitationTTL is how long an invitation can be used.
	invitationTTL = time.Hour
)

// invitationID identifies an invitation by its member and its certificate.
type invitationID struct {
	member uint64
	serial string
}

// trustFollower keeps a running member's files, and its entry in the trust record, up to date.
type trustFollower struct {
	store  *Store
	dir    Dir
	client *clientv3.Client
	// trusted is the CA certificate with which the server was started. etcd does not read it again.
	trusted []byte
	// revoked is the content of the revocation list that was written last.
	revoked []string
	// invited holds when this member first saw each unused invitation. The members' clocks need not agree, so the
	// record has no expiry time.
	invited map[invitationID]time.Time
}

// RestartNeeded returns a channel that is closed when the store must be closed and opened again, to complete a
// rotation of the CA. The other members are reachable at that time, and none of them restarts.
func (s *Store) RestartNeeded() <-chan struct{} { return s.restart }

// followTrust runs until ctx is canceled or a restart is needed.
func (s *Store) followTrust(ctx context.Context, dir Dir, trusted []byte, log *slog.Logger) {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{dir.source().URL}, Logger: zap.NewNop()})
	if err != nil {
		log.Error("cannot follow the members' certificates", "err", err)
		return
	}
	defer c.Close()
	f := &trustFollower{store: s, dir: dir, client: c, trusted: trusted}
	for failing := false; ; failing = err != nil {
		var restart bool
		if restart, err = f.step(ctx); restart {
			log.Info("restarting to trust only the members' new CA")
			close(s.restart)
			return
		}
		if err != nil && !failing && ctx.Err() == nil {
			log.Warn("cannot update the members' certificates; retrying", "err", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(trustInterval):
		}
	}
}

// step does what the trust record requires of this member, and reports whether that is a restart.
func (f *trustFollower) step(ctx context.Context) (restart bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, clientTimeout)
	defer cancel()
	t, err := f.dir.updateTrust(ctx, f.client, func(t *trust) error {
		// The members are read after the record, so they include every member that the record knows.
		t.dropFormerMembers(f.isMember)
		return f.updateOwnEntry(t)
	})
	if err != nil {
		return false, err
	}
	if !slices.Equal(t.Revoked, f.revoked) {
		if err := f.dir.writeRevoked(t.Revoked); err != nil {
			return false, err
		}
		f.revoked = t.Revoked
	}
	if err := f.expireInvitations(ctx, t, time.Now()); err != nil {
		return false, err
	}
	next := t.waitingFor(stepRestart)
	if len(next) == 0 || next[0] != f.id() || len(t.waitingFor(stepRenew)) > 0 {
		return false, nil
	}
	for _, m := range f.store.server.Server.Cluster().Members() {
		if !f.dir.isReachable(ctx, m.PeerURLs[0]) {
			return false, nil // the restart could cost the quorum
		}
	}
	err = errors.Join(atomicfile.Write(f.dir.file(fileCACert), t.CA.Certificate),
		atomicfile.Remove(f.dir.file(fileCAKey), f.dir.file(fileLegacyKey)))
	return err == nil, err
}

func (f *trustFollower) id() uint64 { return uint64(f.store.server.Server.MemberID()) }

func (f *trustFollower) isMember(id uint64) bool {
	return f.store.server.Server.Cluster().Member(types.ID(id)) != nil
}

// expireInvitations removes the members that have not started in time, which revokes their certificates.
func (f *trustFollower) expireInvitations(ctx context.Context, t *trust, now time.Time) (err error) {
	before := f.invited
	f.invited = map[invitationID]time.Time{}
	for _, m := range f.store.server.Server.Cluster().Members() {
		if m.Name != "" {
			continue
		}
		id := invitationID{uint64(m.ID), t.Members[uint64(m.ID)].Serial}
		f.invited[id] = cmp.Or(before[id], now)
		if now.Sub(f.invited[id]) >= invitationTTL {
			_, removeErr := f.client.MemberRemove(ctx, id.member)
			err = errors.Join(err, removeErr)
		}
	}
	return err
}

// updateOwnEntry renews this member's certificate if it comes from an invitation or from another CA, and records
// the member's state.
func (f *trustFollower) updateOwnEntry(t *trust) error {
	if !f.isMember(f.id()) {
		return errRemoved
	}
	own, err := os.ReadFile(f.dir.file(fileCredentials))
	if err != nil {
		return err
	}
	serial, issued, err := t.CA.inspect(own)
	if err != nil {
		return err
	}
	entry := t.Members[f.id()]
	if fromInvitation := entry.Invited && serial == entry.Serial; fromInvitation || !issued {
		if serial, err = f.renew(t.CA); err != nil {
			return err
		}
	}
	next := memberTrust{Serial: serial}
	if !bytes.Equal(f.trusted, t.CA.Certificate) {
		next.Step = stepRestart
	}
	t.setMember(f.id(), next)
	return nil
}

func (f *trustFollower) renew(a certAuthority) (serial string, err error) {
	id, err := f.dir.identity()
	if err != nil {
		return "", err
	}
	c, err := a.sign(id)
	if err != nil {
		return "", err
	}
	if serial, _, err = a.inspect(c); err != nil {
		return "", err
	}
	return serial, atomicfile.Write(f.dir.file(fileCredentials), c)
}
