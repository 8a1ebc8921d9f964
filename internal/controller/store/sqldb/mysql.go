package sqldb

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// mariadb is the dialect of MariaDB and MySQL.
func mariadb() dialect {
	return dialect{
		product: "MariaDB or MySQL",
		schema: []string{
			"CREATE TABLE IF NOT EXISTS holdfast_meta (name VARCHAR(32) CHARACTER SET ascii NOT NULL PRIMARY KEY, value LONGTEXT CHARACTER SET utf8mb4 NOT NULL) ENGINE=InnoDB",
			"CREATE TABLE IF NOT EXISTS holdfast_object (id BINARY(32) NOT NULL PRIMARY KEY, kind BLOB NOT NULL, name BLOB NOT NULL, rev BIGINT NOT NULL, data LONGBLOB NOT NULL) ENGINE=InnoDB",
		},
		forKeeping: " LOCK IN SHARE MODE",
		keep:       "INSERT IGNORE INTO holdfast_meta (name, value) VALUES (?, ?)",
		put:        mysqlPut,
		drop:       mysqlDrop,
		bind:       func(s string) string { return s },
		judge:      judgeMySQL,
	}
}

func mysqlPut(ctx context.Context, tx *sql.Tx, rev uint64, changes []store.Change) error {
	return portions(changes, func(part []store.Change) error {
		args := make([]any, 0, 5*len(part))
		for _, c := range part {
			args = append(args, place(c), []byte(c.Kind), []byte(c.Key), int64(rev), c.Data)
		}
		_, err := tx.ExecContext(ctx, "INSERT INTO holdfast_object (id, kind, name, rev, data) VALUES (?,?,?,?,?)"+
			strings.Repeat(",(?,?,?,?,?)", len(part)-1)+" ON DUPLICATE KEY UPDATE rev = VALUES(rev), data = VALUES(data)", args...)
		return err
	})
}

func mysqlDrop(ctx context.Context, tx *sql.Tx, changes []store.Change) error {
	return portions(changes, func(part []store.Change) error {
		args := make([]any, 0, len(part))
		for _, c := range part {
			args = append(args, place(c))
		}
		_, err := tx.ExecContext(ctx, "DELETE FROM holdfast_object WHERE id IN (?"+strings.Repeat(",?", len(part)-1)+")", args...)
		return err
	})
}

// mysqlSource is a URL as JDBC has it, taken apart:
// jdbc:mariadb://HOST[:PORT][,HOST…]/DATABASE?….
type mysqlSource struct {
	hosts    []string
	database string
	params   map[string]string // by names in lower case
}

func parseMySQL(text string) (mysqlSource, error) {
	_, rest, ok := strings.Cut(text, "//")
	if !ok {
		return mysqlSource{}, errors.New("it has no host; write jdbc:mariadb://HOST/DATABASE")
	}
	hosts, path, _ := strings.Cut(rest, "/")
	u, err := url.Parse("/" + path)
	if err != nil {
		return mysqlSource{}, errors.New("it cannot be parsed")
	}
	out := mysqlSource{database: strings.TrimPrefix(u.Path, "/"), params: map[string]string{}}
	if out.database == "" {
		return out, errors.New("it names no database; write jdbc:mariadb://HOST/DATABASE")
	}
	for name, values := range u.Query() {
		out.params[strings.ToLower(name)] = values[0]
	}
	for h := range strings.SplitSeq(hosts, ",") {
		if _, _, err := net.SplitHostPort(h); err != nil {
			h = net.JoinHostPort(strings.Trim(h, "[]"), "3306")
		}
		out.hosts = append(out.hosts, h)
	}
	return out, nil
}

// encryption is what the URL's parameters ask for; the drivers of MariaDB and MySQL have
// names of their own for the same.
func (s mysqlSource) encryption() (*tls.Config, error) {
	mode := strings.ToLower(strings.ReplaceAll(s.params["sslmode"], "_", "-"))
	wanted := s.params["usessl"] == "true" || s.params["requiressl"] == "true" || mode != "" && mode != "disable" && mode != "disabled"
	if !wanted {
		return nil, nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	c.InsecureSkipVerify = mode == "trust" || mode == "required" || mode == "preferred" ||
		s.params["trustservercertificate"] == "true" || s.params["verifyservercertificate"] == "false"
	if file := s.params["serversslcert"]; file != "" {
		pem, err := os.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("read serverSslCert: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("serverSslCert: %s holds no certificate in PEM form", file)
		}
	}
	return c, nil
}

// servers are tried one after the other.
type servers []driver.Connector

// Connect connects to the first server that answers.
func (s servers) Connect(ctx context.Context) (driver.Conn, error) {
	var errs []error
	for _, c := range s {
		conn, err := c.Connect(ctx)
		if err == nil {
			return conn, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// Driver is what database/sql asks for.
func (s servers) Driver() driver.Driver { return s[0].Driver() }

func openMySQL(ctx context.Context, from store.Source) (*sql.DB, string, error) {
	s, err := parseMySQL(from.URL)
	if err != nil {
		return nil, "", err
	}
	encrypted := from.TLS
	if encrypted == nil {
		if encrypted, err = s.encryption(); err != nil {
			return nil, "", err
		}
	}
	config := func(host, database string) *mysql.Config {
		c := mysql.NewConfig()
		c.Net, c.Addr, c.DBName, c.TLS = "tcp", host, database, encrypted.Clone()
		c.User, c.Passwd = s.params["user"], s.params["password"]
		if from.User != "" {
			c.User, c.Passwd = from.User, from.Password
		}
		c.InterpolateParams = true
		c.Logger = &mysql.NopLogger{} // the errors come back as well
		c.Timeout = Patience
		// The server ends a session that does nothing, with all that it has locked.
		c.Params = map[string]string{"wait_timeout": strconv.Itoa(int(idleSession.Seconds())), "innodb_lock_wait_timeout": "5",
			"sql_mode": "'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION'"}
		return c
	}
	open := func(database string) (*sql.DB, error) {
		var all servers
		for _, h := range s.hosts {
			c, err := mysql.NewConnector(config(h, database))
			if err != nil {
				return nil, err
			}
			all = append(all, c)
		}
		return sql.OpenDB(all), nil
	}
	if strings.EqualFold(s.params["createdatabaseifnotexist"], "true") {
		if err := createDatabase(ctx, open, s.database); err != nil {
			return nil, "", err
		}
	}
	db, err := open(s.database)
	return db, s.database + " at " + strings.Join(s.hosts, ","), err
}

// createDatabase makes the database where it is missing. Whether that was needed and has
// worked is seen when it is opened.
func createDatabase(ctx context.Context, open func(string) (*sql.DB, error), name string) error {
	db, err := open("")
	if err != nil {
		return err
	}
	_, _ = db.ExecContext(ctx, "CREATE DATABASE IF NOT EXISTS `"+strings.ReplaceAll(name, "`", "``")+"`")
	return db.Close()
}

func judgeMySQL(err error) verdict {
	e, ok := errors.AsType[*mysql.MySQLError](err)
	if !ok {
		if errors.Is(err, sql.ErrNoRows) {
			return missing
		}
		return unclear
	}
	switch e.Number {
	case 1146:
		return missing
	case 1021, 1114:
		return full
	case 1290, 1792, 1836:
		return readOnly
	case 1049:
		return noDatabase
	case 1044, 1045, 1142, 1143, 1227, 1698, 3159:
		return denied
	// Too many connections, shutting down, deadlocks and locks that were waited for too long,
	// a member of a cluster that is not ready.
	case 1040, 1047, 1053, 1077, 1203, 1205, 1213, 1226, 1927, 3024:
		return busy
	}
	return other
}
