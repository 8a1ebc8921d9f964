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
			// Two that make the same table at the same time would get in each other's way.
			"SELECT pg_advisory_xact_lock(7236087114)",
			"CREATE TABLE IF NOT EXISTS holdfast_meta (name text PRIMARY KEY, value text NOT NULL)",
			"CREATE TABLE IF NOT EXISTS holdfast_object (id bytea PRIMARY KEY, kind bytea NOT NULL, name bytea NOT NULL, rev bigint NOT NULL, data bytea NOT NULL)",
		},
		isolation:  sql.LevelReadCommitted,
		forKeeping: " FOR SHARE",
		keep:       "INSERT INTO holdfast_meta (name, value) VALUES (?, ?) ON CONFLICT DO NOTHING",
		put:        postgresPut,
		drop:       postgresDrop,
		bind:       numbered,
		judge:      judgePostgres,
	}
}

// numbered turns the placeholders ? into $1, $2 and so on.
func numbered(statement string) string {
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
	return portions(changes, func(part []store.Change) error {
		var ids, kinds, names, data [][]byte
		for _, c := range part {
			ids, kinds = append(ids, place(c)), append(kinds, []byte(c.Kind))
			names, data = append(names, []byte(c.Key)), append(data, c.Data)
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO holdfast_object (id, kind, name, rev, data)
			SELECT r.id, r.kind, r.name, $5::bigint, r.data
			FROM unnest($1::bytea[], $2::bytea[], $3::bytea[], $4::bytea[]) AS r (id, kind, name, data)
			ON CONFLICT (id) DO UPDATE SET rev = excluded.rev, data = excluded.data`, ids, kinds, names, data, int64(rev))
		return err
	})
}

func postgresDrop(ctx context.Context, tx *sql.Tx, changes []store.Change) error {
	return portions(changes, func(part []store.Change) error {
		var ids [][]byte
		for _, c := range part {
			ids = append(ids, place(c))
		}
		_, err := tx.ExecContext(ctx, "DELETE FROM holdfast_object WHERE id = ANY($1::bytea[])", ids)
		return err
	})
}

// postgresParameters are the names of JDBC's URL parameters that have a meaning here, and
// what the driver calls them. The others tune the Java driver.
var postgresParameters = map[string]string{
	"user": "user", "password": "password", "sslmode": "sslmode", "sslrootcert": "sslrootcert", "sslcert": "sslcert",
	"sslkey": "sslkey", "sslpassword": "sslpassword", "currentSchema": "search_path", "ApplicationName": "application_name",
	"connectTimeout": "connect_timeout",
}

// postgresURL translates a URL as JDBC has it: jdbc:postgresql://HOST[:PORT][,HOST…]/DATABASE?….
func postgresURL(from store.Source) (string, error) {
	rest := strings.TrimPrefix(from.URL, "jdbc:postgresql:")
	if !strings.HasPrefix(rest, "//") {
		rest = "//localhost/" + strings.TrimPrefix(rest, "/")
	}
	// url.Parse knows no list of hosts.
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
	if q.Get("sslmode") == "" && strings.EqualFold(given.Get("ssl"), "true") || from.TLS != nil {
		q.Set("sslmode", "verify-full")
	}
	if from.User != "" {
		q.Set("user", from.User)
	}
	if from.Password != "" {
		q.Set("password", from.Password)
	}
	// Of several servers the one that takes writes is wanted.
	q.Set("target_session_attrs", "read-write")
	if !strings.Contains(hosts, ",") {
		q.Del("target_session_attrs") // a plain error says more
	}
	return "postgres://" + hosts + u.EscapedPath() + "?" + q.Encode(), nil
}

func openPostgres(from store.Source) (*sql.DB, string, error) {
	text, err := postgresURL(from)
	if err != nil {
		return nil, "", err
	}
	c, err := pgx.ParseConfig(text)
	if err != nil {
		// The error has the URL with the password in it.
		return nil, "", errors.New("it cannot be parsed")
	}
	if from.TLS != nil {
		c.TLSConfig = from.TLS.Clone()
		c.TLSConfig.ServerName = c.Host
		for _, f := range c.Fallbacks {
			f.TLSConfig = from.TLS.Clone()
			f.TLSConfig.ServerName = f.Host
		}
	}
	where := fmt.Sprintf("%s at %s:%d", c.Database, c.Host, c.Port)
	return stdlib.OpenDB(*c, stdlib.OptionAfterConnect(greetPostgres)), where, nil
}

// greetPostgres sets the session's limits. A commit must be on disk when it is answered,
// whatever the server is set to.
func greetPostgres(ctx context.Context, c *pgx.Conn) error {
	_, err := c.Exec(ctx, fmt.Sprintf(`SET idle_in_transaction_session_timeout = %d; SET lock_timeout = %d;
		SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') = 'off'`,
		idleSession.Milliseconds(), Patience.Milliseconds()), pgx.QueryExecModeSimpleProtocol)
	return err
}

func judgePostgres(err error) verdict {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		if errors.Is(err, sql.ErrNoRows) {
			return missing
		}
		return unclear
	}
	switch code := e.Code; {
	case code == "42P01", code == "3F000":
		return missing
	case code == "53100":
		return full
	case code == "25006":
		return readOnly
	case code == "3D000":
		return noDatabase
	case code == "42501", strings.HasPrefix(code, "28"):
		return denied
	// Starting or stopping, too many connections, deadlocks, sessions that were ended.
	case strings.HasPrefix(code, "57P"), strings.HasPrefix(code, "40"), strings.HasPrefix(code, "08"), code == "53300", code == "55P03", code == "25P03", code == "57014":
		return busy
	}
	return other
}
