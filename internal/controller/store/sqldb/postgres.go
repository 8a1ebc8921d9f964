package sqldb

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

func postgres() dialect {
	return dialect{
		product: "PostgreSQL",
		schema: []string{
			// Serialize table creation, because concurrent CREATE TABLE statements conflict. The lock key is
			// an arbitrary constant.
			"SELECT pg_advisory_xact_lock(7236087114)",
			"CREATE TABLE IF NOT EXISTS holdfast_meta (name text PRIMARY KEY, value text NOT NULL)",
			"CREATE TABLE IF NOT EXISTS holdfast_object (id bytea PRIMARY KEY, kind bytea NOT NULL, " +
				"name bytea NOT NULL, rev bigint NOT NULL, data bytea NOT NULL)",
		},
		isolation:  sql.LevelReadCommitted,
		lockShared: " FOR SHARE",
		insertMeta: "INSERT INTO holdfast_meta (name, value) VALUES (?, ?) ON CONFLICT DO NOTHING",
		put:        postgresPut,
		drop:       postgresDelete,
		bind:       numberPlaceholders,
		classify:   classifyPostgres,
	}
}

// numberPlaceholders replaces the ? placeholders with $1, $2 and so on.
func numberPlaceholders(statement string) string {
	var b strings.Builder
	for i := 1; ; i++ {
		before, after, more := strings.Cut(statement, "?")
		b.WriteString(before)
		if !more {
			return b.String()
		}
		fmt.Fprintf(&b, "$%d", i)
		statement = after
	}
}

func postgresPut(ctx context.Context, tx *sql.Tx, rev uint64, changes []store.Change) error {
	return forEachChunk(changes, func(chunk []store.Change) error {
		var ids, kinds, names, data [][]byte
		for _, c := range chunk {
			ids, kinds = append(ids, rowID(c)), append(kinds, []byte(c.Kind))
			names, data = append(names, []byte(c.Key)), append(data, c.Data)
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO holdfast_object (id, kind, name, rev, data)
			SELECT r.id, r.kind, r.name, $5::bigint, r.data
			FROM unnest($1::bytea[], $2::bytea[], $3::bytea[], $4::bytea[]) AS r (id, kind, name, data)
			ON CONFLICT (id) DO UPDATE SET rev = excluded.rev, data = excluded.data`, ids, kinds, names, data, int64(rev))
		return err
	})
}

func postgresDelete(ctx context.Context, tx *sql.Tx, changes []store.Change) error {
	return forEachChunk(changes, func(chunk []store.Change) error {
		var ids [][]byte
		for _, c := range chunk {
			ids = append(ids, rowID(c))
		}
		_, err := tx.ExecContext(ctx, "DELETE FROM holdfast_object WHERE id = ANY($1::bytea[])", ids)
		return err
	})
}

// postgresParameters maps the supported JDBC URL parameters to the driver's parameter names. Other parameters
// only tune the Java driver and are ignored.
var postgresParameters = map[string]string{
	"user": "user", "password": "password", "sslmode": "sslmode", "sslrootcert": "sslrootcert", "sslcert": "sslcert",
	"sslkey": "sslkey", "sslpassword": "sslpassword", "currentSchema": "search_path",
	"ApplicationName": "application_name",
	"connectTimeout":  "connect_timeout",
}

// postgresURL translates a JDBC URL of the form jdbc:postgresql://HOST[:PORT][,HOST…]/DATABASE?….
func postgresURL(src store.Source) (string, error) {
	rest := strings.TrimPrefix(src.URL, "jdbc:postgresql:")
	if !strings.HasPrefix(rest, "//") {
		rest = "//localhost/" + strings.TrimPrefix(rest, "/")
	}
	// url.Parse does not support a list of hosts.
	hosts, path, _ := strings.Cut(strings.TrimPrefix(rest, "//"), "/")
	u, err := url.Parse("/" + path)
	if err != nil {
		return "", errors.New("it cannot be parsed")
	}
	given, q := u.Query(), url.Values{}
	for jdbc, name := range postgresParameters {
		if v := given.Get(jdbc); v != "" {
			q.Set(name, v)
		}
	}
	if (q.Get("sslmode") == "" && strings.EqualFold(given.Get("ssl"), "true")) || src.TLS != nil {
		q.Set("sslmode", "verify-full")
	}
	if src.User != "" {
		q.Set("user", src.User)
	}
	if src.Password != "" {
		q.Set("password", src.Password)
	}
	// If several servers are listed, connect to the writable server.
	q.Set("target_session_attrs", "read-write")
	if !strings.Contains(hosts, ",") {
		q.Del("target_session_attrs") // a read-only server then fails on write, with a clearer error
	}
	return "postgres://" + hosts + u.EscapedPath() + "?" + q.Encode(), nil
}

func openPostgres(src store.Source) (*sql.DB, string, error) {
	text, err := postgresURL(src)
	if err != nil {
		return nil, "", err
	}
	c, err := pgx.ParseConfig(text)
	if err != nil {
		// Do not return the error, which contains the URL with the password.
		return nil, "", errors.New("it cannot be parsed")
	}
	if src.TLS != nil {
		c.TLSConfig = src.TLS.Clone()
		c.TLSConfig.ServerName = c.Host
		for _, f := range c.Fallbacks {
			f.TLSConfig = src.TLS.Clone()
			f.TLSConfig.ServerName = f.Host
		}
	}
	name := fmt.Sprintf("%s at %s:%d", c.Database, c.Host, c.Port)
	return stdlib.OpenDB(*c, stdlib.OptionAfterConnect(initPostgresSession)), name, nil
}

// initPostgresSession sets the session's timeouts. It also enables synchronous commits regardless of the
// server's configuration, because an acknowledged commit must be on disk.
func initPostgresSession(ctx context.Context, c *pgx.Conn) error {
	_, err := c.Exec(ctx, fmt.Sprintf(`SET idle_in_transaction_session_timeout = %d; SET lock_timeout = %d;
		SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') = 'off'`,
		idleSessionTimeout.Milliseconds(), Timeout.Milliseconds()), pgx.QueryExecModeSimpleProtocol)
	return err
}

func classifyPostgres(err error) errorClass {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		if errors.Is(err, sql.ErrNoRows) {
			return classNoTables
		}
		return classUnknown
	}
	switch code := e.Code; {
	case code == "42P01", code == "3F000": // undefined_table, invalid_schema_name
		return classNoTables
	case code == "53100": // disk_full
		return classFull
	case code == "25006": // read_only_sql_transaction
		return classReadOnly
	case code == "3D000": // invalid_catalog_name
		return classNoDatabase
	case code == "42501", strings.HasPrefix(code, "28"): // insufficient_privilege, invalid authorization
		return classDenied
	// Startup or shutdown in progress, too many connections, deadlock, or a terminated session.
	case strings.HasPrefix(code, "57P"), strings.HasPrefix(code, "40"), strings.HasPrefix(code, "08"), code == "53300",
		code == "55P03", code == "25P03", code == "57014":
		return classBusy
	}
	return classOther
}
