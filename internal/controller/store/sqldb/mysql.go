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
	"slices"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// mariadb returns the dialect for MariaDB and MySQL.
func mariadb() dialect {
	return dialect{
		product: "MariaDB or MySQL",
		schema: []string{
			"CREATE TABLE IF NOT EXISTS holdfast_meta (name VARCHAR(32) CHARACTER SET ascii NOT NULL PRIMARY KEY, " +
				"value LONGTEXT CHARACTER SET utf8mb4 NOT NULL) ENGINE=InnoDB",
			"CREATE TABLE IF NOT EXISTS holdfast_object (id BINARY(32) NOT NULL PRIMARY KEY, kind BLOB NOT NULL, " +
				"name BLOB NOT NULL, rev BIGINT NOT NULL, data LONGBLOB NOT NULL) ENGINE=InnoDB",
		},
		lockShared: " LOCK IN SHARE MODE",
		insertMeta: "INSERT IGNORE INTO holdfast_meta (name, value) VALUES (?, ?)",
		put:        mysqlPut,
		drop:       mysqlDelete,
		bind:       func(s string) string { return s },
		classify:   classifyMySQL,
	}
}

func mysqlPut(ctx context.Context, tx *sql.Tx, rev uint64, changes []store.Change) error {
	return forEachChunk(changes, func(chunk []store.Change) error {
		args := make([]any, 0, 5*len(chunk))
		for _, c := range chunk {
			args = append(args, rowID(c), []byte(c.Kind), []byte(c.Key), int64(rev), c.Data)
		}
		_, err := tx.ExecContext(ctx, "INSERT INTO holdfast_object (id, kind, name, rev, data) VALUES (?,?,?,?,?)"+
			strings.Repeat(",(?,?,?,?,?)", len(chunk)-1)+" ON DUPLICATE KEY UPDATE rev = VALUES(rev), "+
			"data = VALUES(data)", args...)
		return err
	})
}

func mysqlDelete(ctx context.Context, tx *sql.Tx, changes []store.Change) error {
	return forEachChunk(changes, func(chunk []store.Change) error {
		args := make([]any, 0, len(chunk))
		for _, c := range chunk {
			args = append(args, rowID(c))
		}
		_, err := tx.ExecContext(ctx, "DELETE FROM holdfast_object WHERE id IN (?"+strings.Repeat(",?", len(chunk)-1)+
			")", args...)
		return err
	})
}

// mysqlSource is a parsed JDBC URL of the form jdbc:mariadb://HOST[:PORT][,HOST…]/DATABASE?….
type mysqlSource struct {
	hosts    []string
	database string
	params   map[string]string // keyed by lower-case name
}

func parseMySQL(text string) (mysqlSource, error) {
	_, rest, ok := strings.Cut(text, "//")
	if !ok {
		return mysqlSource{}, errors.New("it has no host; use jdbc:mariadb://HOST/DATABASE")
	}
	hosts, path, _ := strings.Cut(rest, "/")
	u, err := url.Parse("/" + path)
	if err != nil {
		return mysqlSource{}, errors.New("it cannot be parsed")
	}
	out := mysqlSource{database: strings.TrimPrefix(u.Path, "/"), params: map[string]string{}}
	if out.database == "" {
		return out, errors.New("it has no database name; use jdbc:mariadb://HOST/DATABASE")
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

// tlsConfig returns the TLS configuration that the URL's parameters request, or nil if they request none. The
// MariaDB and MySQL drivers use different parameter names for the same settings.
func (s mysqlSource) tlsConfig() (*tls.Config, error) {
	mode := strings.ToLower(strings.ReplaceAll(s.params["sslmode"], "_", "-"))
	modeEnablesTLS := !slices.Contains([]string{"", "disable", "disabled"}, mode)
	wanted := s.params["usessl"] == "true" || s.params["requiressl"] == "true" || modeEnablesTLS
	if !wanted {
		return nil, nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	c.InsecureSkipVerify = slices.Contains([]string{"trust", "required", "preferred"}, mode) ||
		s.params["trustservercertificate"] == "true" || s.params["verifyservercertificate"] == "false"
	if file := s.params["serversslcert"]; file != "" {
		pem, err := os.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("cannot read serverSslCert: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("serverSslCert: %s contains no PEM certificate", file)
		}
	}
	return c, nil
}

// failoverConnector tries several servers in order.
type failoverConnector []driver.Connector

// Connect connects to the first server that responds.
func (s failoverConnector) Connect(ctx context.Context) (driver.Conn, error) {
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

// Driver implements driver.Connector.
func (s failoverConnector) Driver() driver.Driver { return s[0].Driver() }

func openMySQL(ctx context.Context, src store.Source) (*sql.DB, string, error) {
	s, err := parseMySQL(src.URL)
	if err != nil {
		return nil, "", err
	}
	tlsConf := src.TLS
	if tlsConf == nil {
		if tlsConf, err = s.tlsConfig(); err != nil {
			return nil, "", err
		}
	}
	config := func(host, database string) *mysql.Config {
		c := mysql.NewConfig()
		c.Net, c.Addr, c.DBName, c.TLS = "tcp", host, database, tlsConf.Clone()
		c.User, c.Passwd = s.params["user"], s.params["password"]
		if src.User != "" {
			c.User, c.Passwd = src.User, src.Password
		}
		c.InterpolateParams = true
		c.Logger = &mysql.NopLogger{} // errors are also returned to the caller
		c.Timeout = Timeout
		// Have the server close idle sessions, which releases their locks.
		c.Params = map[string]string{
			"wait_timeout":             strconv.Itoa(int(idleSessionTimeout.Seconds())),
			"innodb_lock_wait_timeout": "5",
			"sql_mode":                 "'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION'",
		}
		return c
	}
	open := func(database string) (*sql.DB, error) {
		var all failoverConnector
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

// createDatabase creates the database if it does not exist. A failure is detected when the database is
// opened.
func createDatabase(ctx context.Context, open func(string) (*sql.DB, error), name string) error {
	db, err := open("")
	if err != nil {
		return err
	}
	_, _ = db.ExecContext(ctx, "CREATE DATABASE IF NOT EXISTS `"+strings.ReplaceAll(name, "`", "``")+"`")
	return db.Close()
}

func classifyMySQL(err error) errorClass {
	e, ok := errors.AsType[*mysql.MySQLError](err)
	if !ok {
		if errors.Is(err, sql.ErrNoRows) {
			return classNoTables
		}
		return classUnknown
	}
	switch e.Number {
	case 1146: // the table does not exist
		return classNoTables
	case 1021, 1114: // the disk or the table is full
		return classFull
	case 1290, 1792, 1836: // the server or the transaction is read-only
		return classReadOnly
	case 1049: // unknown database
		return classNoDatabase
	case 1044, 1045, 1142, 1143, 1227, 1698, 3159: // access denied, or TLS required
		return classDenied
	// Too many connections, shutdown in progress, deadlock, lock wait timeout, or a cluster member that is
	// not ready.
	case 1040, 1047, 1053, 1077, 1203, 1205, 1213, 1226, 1927, 3024:
		return classBusy
	}
	return classOther
}
