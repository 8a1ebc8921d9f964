package sqldb

import (
	"log/slog"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/storetest"
	"github.com/holdfast-storage/holdfast/test/dbserver"
)

func mustOpen(t testing.TB, src store.Source) *DB {
	t.Helper()
	d, err := Open(t.Context(), src, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return d
}

// openEmpty opens the database after dropping the tables left by earlier tests.
func openEmpty(t testing.TB, src store.Source) *DB {
	t.Helper()
	d := mustOpen(t, src)
	for _, s := range []string{"DROP TABLE holdfast_object", "DROP TABLE holdfast_meta"} {
		if _, err := d.sql.ExecContext(t.Context(), s); err != nil {
			t.Fatal(err)
		}
	}
	return mustOpen(t, src)
}

func runSuite(t *testing.T, src store.Source) {
	t.Run("store", func(t *testing.T) {
		storetest.Run(t, func(t *testing.T) (store.Store, func() store.Store) {
			d := openEmpty(t, src)
			return d, func() store.Store {
				if err := d.Close(); err != nil {
					t.Fatalf("close: %v", err)
				}
				d = mustOpen(t, src)
				return d
			}
		})
	})
}

func TestPostgres(t *testing.T) {
	t.Parallel()
	s := dbserver.Postgres(t)
	src := store.Source{URL: "jdbc:postgresql://" + s.Addr + "/postgres", User: "holdfast", Password: "secret"}
	runSuite(t, src)
	testFailures(t, s, src)
	t.Run("certificates instead of a password", func(t *testing.T) {
		writeCertificates(t, s.Dir)
		s.Kill()
		s.Configure("data/postgresql.auto.conf",
			"ssl = on\nssl_ca_file = '../ca.pem'\nssl_cert_file = '../server.pem'\nssl_key_file = '../server.key'\n")
		s.Configure("data/pg_hba.conf", "hostssl all all 127.0.0.1/32 cert\n")
		s.Start()
		secured := clientTLS(t, s.Dir)
		secured.URL = src.URL
		openEmpty(t, secured)
		if _, err := Open(t.Context(), src, slog.New(slog.DiscardHandler)); err == nil {
			t.Error("the server accepts clients without a certificate, so this test proves nothing")
		}
	})
}

func TestMariaDB(t *testing.T) {
	t.Parallel()
	s := dbserver.MariaDB(t)
	src := store.Source{
		URL:      "jdbc:mariadb://" + s.Addr + "/LINSTOR?createDatabaseIfNotExist=true",
		User:     "holdfast",
		Password: "secret",
	}
	runSuite(t, src)
	testFailures(t, s, src)
}

func BenchmarkPostgres(b *testing.B) {
	s := dbserver.Postgres(b, "-c", "fsync=on")
	storetest.Bench(b, mustOpen(b, store.Source{
		URL:      "jdbc:postgresql://" + s.Addr + "/postgres",
		User:     "holdfast",
		Password: "secret",
	}))
}

func BenchmarkMariaDB(b *testing.B) {
	s := dbserver.MariaDB(b, "--innodb-flush-log-at-trx-commit=1")
	storetest.Bench(b, mustOpen(b, store.Source{
		URL:      "jdbc:mariadb://" + s.Addr + "/x?createDatabaseIfNotExist=true",
		User:     "holdfast",
		Password: "secret",
	}))
}
