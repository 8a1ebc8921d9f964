package config

import (
	"fmt"
	"strings"
	"time"
)

// Database is where the state is kept.
type Database struct {
	// Path is the file of SQLite, which is used unless URL names a server.
	Path     string
	InMemory bool
	// URL names a database server in the form of the User's Guide.
	URL            string
	User, Password string
	// PEM is for TLS with the server; its key may be encrypted with KeyPassword.
	PEM         Certificates
	KeyPassword string
	// EtcdPrefix begins the keys in an etcd that others use too.
	EtcdPrefix string
	// CopyEvery is the time between two copies of the database in files beside Path; 0 makes
	// none. CopyKeep of them stay.
	CopyEvery time.Duration
	CopyKeep  int
	// CopyToKubernetes also stores the automatic backups in objects of the controller's namespace.
	CopyToKubernetes bool
}

// serverKinds are the beginnings of URLs that name a database server.
var serverKinds = []string{"jdbc:postgresql:", "jdbc:mariadb:", "jdbc:mysql:", "etcd://", "k8s"}

// Remote tells whether the state is on a database server.
func (d Database) Remote() bool {
	for _, kind := range serverKinds {
		if strings.HasPrefix(d.URL, kind) {
			return !d.InMemory
		}
	}
	return false
}

func (d *Database) fields() []*field {
	return []*field{
		{key: "db.path", ptr: &d.Path, check: notEmpty(&d.Path)},
		{key: "db.in_memory", ptr: &d.InMemory},
		// Upstream allows user and password within the URL.
		{key: "db.connection_url", ptr: &d.URL, secret: true, check: d.checkURL},
		{key: "db.user", ptr: &d.User},
		{key: "db.password", ptr: &d.Password, secret: true},
		{key: "db.ca_certificate", ptr: &d.PEM.CA},
		{key: "db.client_certificate", ptr: &d.PEM.Certificate},
		{key: "db.client_key_pkcs8_pem", alias: "db.client_key_pcks8_pem", ptr: &d.PEM.Key},
		{key: "db.client_key_password", ptr: &d.KeyPassword, secret: true},
		{key: "db.etcd.prefix", ptr: &d.EtcdPrefix},
		{key: "db.backup_interval", ptr: &d.CopyEvery},
		{key: "db.backup_keep", ptr: &d.CopyKeep, check: inRange(&d.CopyKeep, 1, 10000)},
		{key: "db.backup_to_kubernetes", ptr: &d.CopyToKubernetes},
	}
}

// checkURL refuses what would silently lead to an empty database in a file.
func (d *Database) checkURL() (what, fix string) {
	if d.URL == "" || d.Remote() || d.notRead() != "" || d.InMemory {
		return "", ""
	}
	return "names no kind of database that can be used", "write jdbc:postgresql://HOST/DATABASE, jdbc:mariadb://HOST/DATABASE, etcd://HOST:2379 or k8s, or remove it to use the file db.path"
}

// notRead names the databases of upstream's own that are known and not read.
func (d *Database) notRead() string {
	switch kind, _, _ := strings.Cut(strings.TrimPrefix(d.URL, "jdbc:"), ":"); kind {
	case "h2", "derby":
		return kind
	}
	return ""
}

func (c *Controller) databaseWarnings() (ws []Warning) {
	if kind := c.DB.notRead(); kind != "" {
		ws = append(ws, Warning{Where: c.find("db.connection_url").source, Key: "db.connection_url",
			Why: fmt.Sprintf("a database of kind %s is not read; the state is in %s", kind, c.DB.Path)})
	}
	if c.DB.InMemory {
		ws = append(ws, Warning{Where: c.find("db.in_memory").source, Key: "db.in_memory", Why: "the state is lost when the controller ends"})
	}
	return ws
}

// crossDatabase looks at the values that need each other.
func (c *Controller) crossDatabase() (problems Problems) {
	if (c.DB.PEM.Certificate == "") != (c.DB.PEM.Key == "") {
		problems = append(problems, c.problem("db.client_certificate", "a client certificate needs its key", "set db.client_certificate and db.client_key_pkcs8_pem, or neither"))
	}
	return problems
}

// Shown is the database as the API names it, without user and password.
func (d Database) Shown() string {
	if !d.Remote() {
		return "sqlite:" + d.Path
	}
	shown, _, _ := strings.Cut(d.URL, "?")
	if i := strings.LastIndex(shown, "@"); i >= 0 {
		kind, _, _ := strings.Cut(shown, "//")
		shown = kind + "//" + shown[i+1:]
	}
	return shown
}
