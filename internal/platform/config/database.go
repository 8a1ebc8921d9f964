package config

import (
	"fmt"
	"strings"
	"time"
)

// Database configures where the controller stores its state.
type Database struct {
	// Path is the SQLite file, which is used unless URL names a server.
	Path     string
	InMemory bool
	// URL names a database server in the format of the LINSTOR User's Guide.
	URL            string
	User, Password string
	// PEM holds the TLS files for the connection to the server. The key may be encrypted with KeyPassword.
	PEM         Certificates
	KeyPassword string
	// EtcdPrefix is the key prefix in an etcd cluster that is shared with other applications.
	EtcdPrefix string
	// BackupInterval is the time between automatic database backups, which are stored next to Path. Zero
	// disables them. BackupKeep is the number of backups to retain.
	BackupInterval time.Duration
	BackupKeep     int
	// BackupToKubernetes also stores the automatic backups as Kubernetes objects in the controller's
	// namespace.
	BackupToKubernetes bool
	// BackupRemote names an S3 remote that also receives the automatic backups, encrypted.
	BackupRemote string
	// LeaseSeconds is how long the leader may stall without being replaced. Zero selects the default.
	LeaseSeconds int
}

// serverURLPrefixes are the prefixes of URLs that name a database server.
var serverURLPrefixes = []string{"jdbc:postgresql:", "jdbc:mariadb:", "jdbc:mysql:", "etcd://", "k8s"}

// IsRemote reports whether the state is stored on a database server.
func (d Database) IsRemote() bool {
	for _, kind := range serverURLPrefixes {
		if strings.HasPrefix(d.URL, kind) {
			return !d.InMemory
		}
	}
	return false
}

func (d *Database) checkLeaseSeconds() (problem, fix string) {
	if d.LeaseSeconds == 0 {
		return "", ""
	}
	return inRange(&d.LeaseSeconds, 1, 60)()
}

func (d *Database) fields() []*field {
	return []*field{
		{key: "db.path", ptr: &d.Path, check: checkNotEmpty(&d.Path),
			help: "SQLite database file. If the key is not set, an existing database in /var/lib/linstor or " +
				"/var/lib/holdfast is used, and a new one is created in /var/lib/linstor if that exists."},
		{key: "db.in_memory", ptr: &d.InMemory,
			help: "Keep the state in memory only; it is lost when the controller exits."},
		// LINSTOR allows the URL to contain the user name and password.
		{key: "db.connection_url", ptr: &d.URL, secret: true, check: d.checkURL,
			help: "Database server to use instead of SQLite: `jdbc:postgresql://HOST/DATABASE`, " +
				"`jdbc:mariadb://HOST/DATABASE`, `jdbc:mysql://HOST/DATABASE`, `etcd://HOST:2379` or `k8s`."},
		{key: "db.user", ptr: &d.User,
			help: "User name for the database server."},
		{key: "db.password", ptr: &d.Password, secret: true,
			help: "Password for the database server."},
		{key: "db.ca_certificate", ptr: &d.PEM.CA,
			help: "PEM file of the CA that signed the certificate of the database server."},
		{key: "db.client_certificate", ptr: &d.PEM.Certificate,
			help: "PEM file of the client certificate for the database server."},
		{key: "db.client_key_pkcs8_pem", alias: "db.client_key_pcks8_pem", ptr: &d.PEM.Key,
			help: "PEM file of the key of `db.client_certificate`."},
		{key: "db.client_key_password", ptr: &d.KeyPassword, secret: true,
			help: "Password of the client key, if it is encrypted."},
		{key: "db.etcd.prefix", ptr: &d.EtcdPrefix,
			help: "Key prefix in an etcd cluster that is shared with other applications."},
		{key: "db.lease_seconds", ptr: &d.LeaseSeconds, check: d.checkLeaseSeconds,
			help: "Time for which the leader may stall without being replaced, from 1 to 60. A failover takes about " +
				"1.5 times as long. Raise it on slow hosts. `0` selects 1, or 6 with the Kubernetes store."},
		{key: "db.backup_interval", ptr: &d.BackupInterval,
			help: "Time between automatic database backups, which are stored next to `db.path`; `0s` disables " +
				"them."},
		{key: "db.backup_keep", ptr: &d.BackupKeep, check: inRange(&d.BackupKeep, 1, 10000),
			help: "Number of automatic database backups to retain."},
		{key: "db.backup_to_kubernetes", ptr: &d.BackupToKubernetes,
			help: "In a pod, also store the automatic database backups as Kubernetes objects."},
		{key: "db.backup_remote", ptr: &d.BackupRemote, check: d.checkBackupRemote,
			help: "Name of an S3 remote that also receives the automatic database backups, encrypted with the " +
				"master key."},
	}
}

func (d *Database) checkBackupRemote() (problem, fix string) {
	if d.BackupRemote == "" || (d.BackupInterval > 0 && !d.InMemory) {
		return "", ""
	}
	return "automatic database backups are disabled", "set db.backup_interval and use a database on disk, " +
		"or remove the setting"
}

// checkURL rejects an unknown URL, which would otherwise silently result in an empty SQLite database.
func (d *Database) checkURL() (problem, fix string) {
	unused := d.URL == "" || d.InMemory
	if unused || d.IsRemote() || d.linstorEmbeddedKind() != "" {
		return "", ""
	}
	return "unsupported database type", "use jdbc:postgresql://HOST/DATABASE, jdbc:mariadb://HOST/DATABASE, " +
		"etcd://HOST:2379 or k8s, or remove the setting to use the file in db.path"
}

// linstorEmbeddedKind returns "h2" or "derby" if the URL names one of LINSTOR's embedded databases, which Holdfast
// does not read. Otherwise it returns "".
func (d *Database) linstorEmbeddedKind() string {
	switch kind, _, _ := strings.Cut(strings.TrimPrefix(d.URL, "jdbc:"), ":"); kind {
	case "h2", "derby":
		return kind
	}
	return ""
}

func (c *Controller) databaseWarnings() (ws []Warning) {
	if kind := c.DB.linstorEmbeddedKind(); kind != "" {
		ws = append(ws, Warning{Source: c.find("db.connection_url").source, Key: "db.connection_url",
			Reason: fmt.Sprintf("the %s database is ignored; the state is stored in %s", kind, c.DB.Path)})
	}
	if c.DB.InMemory {
		ws = append(ws, Warning{
			Source: c.find("db.in_memory").source,
			Key:    "db.in_memory",
			Reason: "the state is lost when the controller exits",
		})
	}
	return ws
}

// validateDatabase checks the database settings that depend on each other.
func (c *Controller) validateDatabase() (problems Problems) {
	if (c.DB.PEM.Certificate == "") != (c.DB.PEM.Key == "") {
		problems = append(problems, c.problem("db.client_certificate", "a client certificate requires its key",
			"set both db.client_certificate and db.client_key_pkcs8_pem, or neither"))
	}
	return problems
}

// RedactedURL returns the database URL for the API, without user name and password.
func (d Database) RedactedURL() string {
	if !d.IsRemote() {
		return "sqlite:" + d.Path
	}
	redacted, _, _ := strings.Cut(d.URL, "?")
	if i := strings.LastIndex(redacted, "@"); i >= 0 {
		kind, _, _ := strings.Cut(redacted, "//")
		redacted = kind + "//" + redacted[i+1:]
	}
	return redacted
}
