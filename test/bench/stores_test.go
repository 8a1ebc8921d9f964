package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/all"
	"github.com/holdfast-storage/holdfast/internal/controller/store/etcd/embedded"
	"github.com/holdfast-storage/holdfast/test/dbfill"
	"github.com/holdfast-storage/holdfast/test/dbserver"
)

// BenchmarkStores runs the real controller with 30 000 resources on each kind of database. All servers
// sync their commits.
func BenchmarkStores(b *testing.B) {
	log := slog.New(slog.DiscardHandler)
	server := func(b *testing.B, s *dbserver.Server, url, user, password string) {
		from := store.Source{URL: fmt.Sprintf(url, s.Addr), User: user, Password: password}
		measureStore(b, all.Server(from, log), b.TempDir(), cmp.Or(s.Backend, s).Dir,
			fmt.Sprintf("connection_url = %q\nuser = %q\npassword = %q", from.URL, user, password))
	}
	b.Run("SQLite", func(b *testing.B) {
		dir := b.TempDir()
		measureStore(b, all.SQLite(filepath.Join(dir, "holdfast.db"), log), dir, dir, "")
	})
	b.Run("built-in", func(b *testing.B) {
		dir := b.TempDir()
		memberDir := embedded.Dir(filepath.Join(dir, "members"))
		if err := memberDir.Create("only", dbserver.FreeAddr(b)); err != nil {
			b.Fatal(err)
		}
		measureStore(b, all.Members(memberDir, log), dir, dir, "")
	})
	b.Run("PostgreSQL", func(b *testing.B) {
		server(b, dbserver.Postgres(b, "-c", "fsync=on"), "jdbc:postgresql://%s/postgres", "holdfast", "secret")
	})
	b.Run("MariaDB", func(b *testing.B) {
		server(b, dbserver.MariaDB(b, "--innodb-flush-log-at-trx-commit=1"),
			"jdbc:mariadb://%s/x?createDatabaseIfNotExist=true", "holdfast", "secret")
	})
	b.Run("etcd", func(b *testing.B) { server(b, dbserver.Etcd(b), "etcd://%s", "", "") })
	b.Run("Kubernetes", func(b *testing.B) { server(b, dbserver.Kubernetes(b), "k8s:http://%s", "", "") })
}

// measureStore fills a database whose files are in dataDir, and runs a controller in dir on it.
func measureStore(b *testing.B, open all.Opener, dir, dataDir, dbKeys string) {
	db, err := open(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	empty := bytesIn(dataDir)
	dbfill.Fill(b.Context(), b, db, 10_000, 3)
	b.ReportMetric(float64(bytesIn(dataDir)-empty)/1e6, "MB-on-disk")
	if err := db.Close(); err != nil {
		b.Fatal(err)
	}
	c := (&bench{bin: "../../bin"}).controller(dir, filepath.Join(dir, "holdfast.db"), "rsc09999", dbKeys)
	defer c.stop()
	commits, took := c.changes(300, 1)
	changes, _ := c.changes(2000, 32)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(c.took.Seconds(), "s-to-start")
	b.ReportMetric(commits, "commits/s")
	b.ReportMetric(percentile(took, .99).Seconds()*1000, "ms-p99")
	b.ReportMetric(changes, "changes/s")
}

func bytesIn(dir string) (sum int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil { // servers may remove files concurrently
			sum += info.Size()
		}
		return nil
	})
	return sum
}
