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
)

// folder is short: the path of a socket has little room.
func folder(t testing.TB) Folder {
	t.Helper()
	dir, err := os.MkdirTemp("", "member-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return Folder(dir)
}

func mustOpen(t testing.TB, f Folder) *Store {
	t.Helper()
	s, err := f.Open(t.Context(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	return s
}

func TestStore(t *testing.T) {
	f := folder(t)
	if err := f.Create("one", dbserver.FreeAddr(t)); err != nil {
		t.Fatal(err)
	}
	defer mustOpen(t, f).Close()
	storetest.Run(t, func(t *testing.T) (store.Store, func() store.Store) {
		from := f.source()
		from.Prefix = t.Name()
		open := func() *etcd.DB {
			d, err := etcd.Open(t.Context(), from, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = d.Close() })
			return d
		}
		return open(), func() store.Store { return open() }
	})
}

// TestGrowAndShrink goes from one member to three and back, with writes all the time.
func TestGrowAndShrink(t *testing.T) {
	first := folder(t)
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
		if rev, err = st.Apply(t.Context(), l, rev, []store.Change{{Kind: "k", Key: "a", Data: []byte("1")}}); err != nil {
			t.Fatal(err)
		}
	}
	write(one)
	open, folders, invitations := map[string]*Store{}, map[string]Folder{}, map[string]string{}
	for _, name := range []string{"two", "three"} {
		address := dbserver.FreeAddr(t)
		for range 2 { // an invitation that got lost is asked for again
			if invitations[name], err = first.Invite(t.Context(), name, address); err != nil {
				t.Fatal(err)
			}
		}
		write(one) // a member that has not joined yet is needed for nothing
	}
	for name, invitation := range invitations {
		f := folder(t)
		if joined, err := f.Join(strings.NewReader(invitation + "\n")); err != nil || joined != name {
			t.Fatalf("joined as %q, %v", joined, err)
		}
		open[name], folders[name] = mustOpen(t, f), f
		write(open[name])
	}
	list, err := first.List(t.Context())
	if err != nil || len(list) != 3 || list[0].State+list[1].State+list[2].State != "" {
		t.Errorf("members are %+v, %v", list, err)
	}
	if err := open["two"].Close(); err != nil { // as if it died
		t.Fatal(err)
	}
	write(open["three"])
	if list, err := first.List(t.Context()); err != nil || !slices.ContainsFunc(list, func(m Member) bool { return m.Name == "two" && m.State == "does not answer" }) {
		t.Errorf("members are %+v, %v", list, err)
	}
	if err := first.Remove(t.Context(), "two"); err != nil {
		t.Fatal(err)
	}
	if _, err := folders["two"].Open(t.Context(), slog.New(slog.DiscardHandler)); !errors.Is(err, errRemoved) {
		t.Errorf("the start of a removed member gives %v", err)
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

func TestNoInvitation(t *testing.T) {
	f := folder(t)
	if _, err := f.Join(strings.NewReader("hello")); err == nil || f.Present() {
		t.Errorf("joined with nothing: %v", err)
	}
}

// BenchmarkMembers has every change on the disks of one and of three members.
func BenchmarkMembers(b *testing.B) {
	first := folder(b)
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
		f := folder(b)
		if _, err := f.Join(strings.NewReader(invitation)); err != nil {
			b.Fatal(err)
		}
		s := mustOpen(b, f)
		b.Cleanup(func() { _ = s.Close() })
	}
	from := first.source()
	from.Prefix = "three"
	db, err := etcd.Open(b.Context(), from, slog.New(slog.DiscardHandler))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = db.Close() })
	b.Run("3", func(b *testing.B) { storetest.Bench(b, db) })
}
