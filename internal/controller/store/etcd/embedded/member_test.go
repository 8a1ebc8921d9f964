package embedded

import (
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/etcd"
	"github.com/holdfast-storage/holdfast/internal/controller/store/storetest"
	"github.com/holdfast-storage/holdfast/test/dbserver"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// tempDir returns a directory with a short path, because the length of a socket path is limited.
func tempDir(t testing.TB) Dir {
	t.Helper()
	tools.SkipIfShort(t, "starts etcd servers")
	dir, err := os.MkdirTemp("", "member-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return Dir(dir)
}

func mustOpen(t testing.TB, dir Dir) *Store {
	t.Helper()
	s, err := dir.Open(t.Context(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	return s
}

func TestStore(t *testing.T) {
	dir := tempDir(t)
	if err := dir.Create("one", dbserver.FreeAddr(t)); err != nil {
		t.Fatal(err)
	}
	defer mustOpen(t, dir).Close()
	storetest.Run(t, func(t *testing.T) (store.Store, func() store.Store) {
		src := dir.source()
		src.Prefix = t.Name()
		open := func() *etcd.DB {
			d, err := etcd.Open(t.Context(), src, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = d.Close() })
			return d
		}
		return open(), func() store.Store { return open() }
	})
}

// TestGrowAndShrink grows a cluster from one member to three and shrinks it again, with writes at every step.
func TestGrowAndShrink(t *testing.T) {
	first := tempDir(t)
	if err := first.Create("one", dbserver.FreeAddr(t)); err != nil {
		t.Fatal(err)
	}
	one := mustOpen(t, first)
	defer one.Close()
	l, err := one.Lead(t.Context(), "a", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	rev := uint64(0)
	write := func(st store.Store) {
		t.Helper()
		if rev, err = st.Apply(t.Context(), l, rev, []store.Change{{
			Kind: "k",
			Key:  "a",
			Data: []byte("1"),
		}}); err != nil {
			t.Fatal(err)
		}
	}
	write(one)
	open, dirs, invitations := map[string]*Store{}, map[string]Dir{}, map[string]string{}
	for _, name := range []string{"two", "three"} {
		address := dbserver.FreeAddr(t)
		for range 2 { // a lost invitation can be requested again
			if invitations[name], err = first.Invite(t.Context(), name, address); err != nil {
				t.Fatal(err)
			}
		}
		write(one) // a member that has not joined does not count toward the quorum
	}
	for name, invitation := range invitations {
		dir := tempDir(t)
		if joined, err := dir.Join(strings.NewReader(invitation + "\n")); err != nil || joined != name {
			t.Fatalf("joined as %q, %v", joined, err)
		}
		open[name], dirs[name] = mustOpen(t, dir), dir
		write(open[name])
	}
	list, err := first.List(t.Context())
	if err != nil || len(list) != 3 || list[0].State+list[1].State+list[2].State != "" {
		t.Errorf("members are %+v, %v", list, err)
	}
	if err := open["two"].Close(); err != nil { // simulate a crash
		t.Fatal(err)
	}
	write(open["three"])
	if list, err := first.List(t.Context()); err != nil || !slices.ContainsFunc(list, func(m Member) bool {
		return m.Name == "two" && m.State == "unreachable"
	}) {
		t.Errorf("members are %+v, %v", list, err)
	}
	if err := first.Remove(t.Context(), "two"); err != nil {
		t.Fatal(err)
	}
	await(t, "the removed member's certificate is rejected", func() bool {
		return !slices.ContainsFunc(list, func(m Member) bool { return dirs["two"].isReachable(t.Context(), m.URL) })
	})
	if _, err := dirs["two"].Open(t.Context(), slog.New(slog.DiscardHandler)); !errors.Is(err, errRemoved) {
		t.Errorf("starting a removed member returned %v", err)
	}
	if err := first.Remove(t.Context(), "three"); err != nil {
		t.Fatal(err)
	}
	_ = open["three"].Close()
	write(one)
	if snap, err := one.Load(t.Context()); err != nil || snap.Rev != rev || len(snap.Records) != 1 {
		t.Errorf("loaded %+v, %v", snap, err)
	}
}

func TestJoinRejectsInvalidInvitation(t *testing.T) {
	dir := tempDir(t)
	if _, err := dir.Join(strings.NewReader("hello")); err == nil || dir.IsMember() {
		t.Errorf("joined without a valid invitation: %v", err)
	}
}

// BenchmarkMembers measures clusters of one and of three members.
func BenchmarkMembers(b *testing.B) {
	first := tempDir(b)
	if err := first.Create("one", dbserver.FreeAddr(b)); err != nil {
		b.Fatal(err)
	}
	one := mustOpen(b, first)
	b.Cleanup(func() { _ = one.Close() })
	b.Run("1", func(b *testing.B) { storetest.Bench(b, one) })
	for _, name := range []string{"two", "three"} {
		invitation, err := first.Invite(b.Context(), name, dbserver.FreeAddr(b))
		if err != nil {
			b.Fatal(err)
		}
		dir := tempDir(b)
		if _, err := dir.Join(strings.NewReader(invitation)); err != nil {
			b.Fatal(err)
		}
		s := mustOpen(b, dir)
		b.Cleanup(func() { _ = s.Close() })
	}
	src := first.source()
	src.Prefix = "three"
	db, err := etcd.Open(b.Context(), src, slog.New(slog.DiscardHandler))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = db.Close() })
	b.Run("3", func(b *testing.B) { storetest.Bench(b, db) })
}
