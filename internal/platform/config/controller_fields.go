package config

import (
	"errors"
	"fmt"
	"path"
	"strings"
)

// Reasons why a LINSTOR setting has no effect in Holdfast.
const (
	reasonNoK8sDB            = "the state is not stored in Kubernetes"
	reasonNoEtcdLimit        = "batches are as large as etcd allows"
	reasonNoAccessLog        = "requests are written to the main log at level DEBUG"
	reasonNoConsole          = "there is no debug console"
	reasonNoStackTrace       = "errors include the failed operation instead of a stack trace"
	reasonAlwaysChecked      = "a database from a newer version is never opened"
	reasonNoSpecialSatellite = "Holdfast does not have this kind of satellite"
	reasonFilesAlwaysKept    = "resource files that Holdfast did not create are never modified"
	reasonIgnoredByLinstor   = "LINSTOR also ignores it"
)

func (c *Controller) buildFields() []*field {
	fields := []*field{
		{key: "http.enabled", ptr: &c.HTTP.Enabled,
			help: "Whether the API and the web UI are served over HTTP."},
		{key: "http.listen_addr", ptr: &c.HTTP.Address, check: checkAddress(&c.HTTP.Address),
			help: "Address of the HTTP listener; `::` means all addresses."},
		{key: "http.port", ptr: &c.HTTP.Port, check: inRange(&c.HTTP.Port, 0, 65535),
			help: "Port of the HTTP listener."},
		{key: "https.enabled", ptr: &c.HTTPS.Enabled,
			help: "Whether HTTPS is served with `https.certificate`. If the key is not set, " +
				"HTTPS is served with a self-signed certificate."},
		{key: "https.listen_addr", ptr: &c.HTTPS.Address, check: checkAddress(&c.HTTPS.Address),
			help: "Address of the HTTPS listener."},
		{key: "https.port", ptr: &c.HTTPS.Port, check: inRange(&c.HTTPS.Port, 0, 65535),
			help: "Port of the HTTPS listener."},
		{key: "https.keystore", ptr: &c.HTTPSKeystores.Keystore,
			help: "Java keystore with the certificate for HTTPS, instead of PEM files. It enables HTTPS unless " +
				"`https.enabled` is false."},
		{key: "https.keystore_password", ptr: &c.HTTPSKeystores.KeystorePassword, secret: true,
			help: "Password of `https.keystore`."},
		{key: "https.truststore", ptr: &c.HTTPSKeystores.Truststore,
			help: "Java keystore with the trusted client certificates. With `https.keystore`, it replaces `https.ca`."},
		{key: "https.truststore_password", ptr: &c.HTTPSKeystores.TruststorePassword, secret: true,
			help: "Password of `https.truststore`."},
		{key: "gateway.enabled", ptr: &c.Gateway.Enabled,
			help: "Whether the API is also served on the port that clients of LINSTOR Gateway use."},
		{key: "gateway.listen_addr", ptr: &c.Gateway.Address, check: checkAddress(&c.Gateway.Address),
			help: "Address of the gateway listener."},
		{key: "gateway.port", ptr: &c.Gateway.Port, check: inRange(&c.Gateway.Port, 0, 65535),
			help: "Port of the gateway listener."},
		{key: "webUi.directory", ptr: &c.GUIDir,
			help: "Directory of LINBIT's GUI, which is served under /ui/ if it exists."},
	}
	fields = append(fields, c.HTTPSPEM.fields("https", "HTTPS", "client certificates")...)
	fields = append(fields, c.SatellitePEM.fields("satellites", "satellites of type SSL", "their certificates")...)
	fields = append(fields,
		&field{key: "satellites.keystore", ptr: &c.SatelliteKeystores.Keystore,
			help: "Java keystore with the certificate for satellites of type SSL, instead of PEM files."},
		&field{key: "satellites.keystore_password", ptr: &c.SatelliteKeystores.KeystorePassword, secret: true,
			help: "Password of `satellites.keystore`."},
		&field{key: "satellites.key_password", ptr: &c.SatelliteKeystores.KeyPassword, secret: true,
			help: "Password of the key in `satellites.keystore`."},
		&field{key: "satellites.truststore", ptr: &c.SatelliteKeystores.Truststore,
			help: "Java keystore with the certificates that are trusted for satellites of type SSL."},
		&field{key: "satellites.truststore_password", ptr: &c.SatelliteKeystores.TruststorePassword, secret: true,
			help: "Password of `satellites.truststore`."},
		&field{key: "satellites.join_token", ptr: &c.RequireJoinToken,
			help: "Whether a new satellite needs the join token that `node create` prints."},
	)
	fields = append(fields,
		&field{key: "encrypt.passphrase", ptr: &c.MasterPassphrase, secret: true,
			help: "Master passphrase, which unlocks the cluster's secrets at startup. The default is the systemd " +
				"credential `" + passphraseCredential + "`."},
		&field{key: "encrypt.passphrase_command", ptr: &c.PassphraseCommand, secret: true,
			check: checkCommand(&c.PassphraseCommand),
			help: "Absolute path and arguments of a program that prints the master passphrase. The leader runs " +
				"it until it succeeds."},
		&field{key: "controller.wait", ptr: &c.SatelliteTimeout,
			help: "How long an API request waits for the satellites."},
	)
	fields = append(fields, c.DB.fields()...)
	fields = append(fields, c.accessFields()...)
	fields = append(fields, c.Logging.fields()...)
	return append(fields, c.ignoredFields()...)
}

func (c *Controller) ignoredFields() []*field {
	return []*field{
		{key: "db.disable_version_check", ptr: new(bool), ignoreReason: reasonAlwaysChecked},
		{key: "db.k8s.request_retries", ptr: new(3), ignoreReason: reasonNoK8sDB},
		{key: "db.k8s.max_rollback_entries", ptr: new(100), ignoreReason: reasonNoK8sDB},
		{key: "db.etcd.operations_per_transaction", ptr: new(0), ignoreReason: reasonNoEtcdLimit},
		{key: "db.etcd.ops_per_transaction", ptr: new(0), ignoreReason: reasonNoEtcdLimit},
		{key: "logging.rest_access_log_path", ptr: &c.accessLogPath, ignoreReason: reasonNoAccessLog},
		{key: "logging.rest_access_log_mode", ptr: &c.accessLogMode, ignoreReason: reasonNoAccessLog},
		{key: "logging.print_stack_trace", ptr: new(bool), ignoreReason: reasonNoStackTrace},
		{key: "debug.console", ptr: new(bool), ignoreReason: reasonNoConsole},
	}
}

func (c *Controller) buildOptions() []option {
	specific := []option{
		{
			env:  "LS_REST_BIND_ADDRESS",
			long: "rest-bind",
			arg:  "ADDRESS[:PORT]",
			help: "address to serve HTTP on",
			keys: bindTo("http.listen_addr", "http.port"),
		},
		{
			env:  "LS_REST_BIND_ADDRESS_SECURE",
			long: "rest-bind-secure",
			arg:  "ADDRESS[:PORT]",
			help: "address to serve HTTPS on",
			keys: bindTo("https.listen_addr", "https.port"),
		},
		{long: "memory-database", help: "keep the state in memory only", keys: toKey("db.in_memory")},
		{env: "MASTER_PASSPHRASE", keys: toKey("encrypt.passphrase")},
		{
			env:  "LS_WEBUI_DIRECTORY",
			long: "webui-directory",
			arg:  "DIR",
			help: "directory of LINBIT's GUI, served under /ui/ if it exists",
			keys: toKey("webUi.directory"),
		},
		{long: "disable-db-version-check", hidden: true, keys: toKey("db.disable_version_check")},
	}
	return append(append(c.Logging.options(), specific...), javaOptions()...)
}

// javaOptions returns LINSTOR options that are accepted only so that existing units and images keep working.
func javaOptions() []option {
	return []option{
		{long: "debug-console", short: "d", hidden: true, keys: toKey("debug.console")},
		{long: "stack-traces", short: "p", hidden: true, keys: toKey("logging.print_stack_trace")},
	}
}

func checkNotEmpty(p *string) func() (string, string) {
	return func() (string, string) {
		if *p == "" {
			return "is empty", "specify a path"
		}
		return "", ""
	}
}

func checkFingerprint(p *string) func() (string, string) {
	return func() (string, string) {
		*p = strings.ToLower(strings.TrimSpace(*p))
		if *p != "" && (len(*p) != 32 || strings.Trim(*p, "0123456789abcdef") != "") {
			return fmt.Sprintf("%q is not a cluster fingerprint", *p),
				"specify the 32 hexadecimal digits in the field 'cluster' of 'linstor -m controller version'"
		}
		return "", ""
	}
}

func checkExecutables(list *[]string) func() (string, string) {
	return func() (string, string) {
		for _, p := range *list {
			if !path.IsAbs(p) || path.Clean(p) != p || strings.ContainsAny(p, " \t") {
				return fmt.Sprintf("%q is not an absolute path", p),
					"specify executables by absolute path, without arguments"
			}
		}
		return "", ""
	}
}

// checkDirectories returns a check for a list of absolute directory paths. The check also removes trailing
// slashes.
func checkDirectories(list *[]string) func() (string, string) {
	return func() (string, string) {
		for i, p := range *list {
			if !path.IsAbs(p) {
				return fmt.Sprintf("%q is not an absolute path", p), "specify directories by absolute path"
			}
			(*list)[i] = path.Clean(p)
		}
		return "", ""
	}
}

func isUsageError(err error) bool {
	_, ok := errors.AsType[*UsageError](err)
	return ok
}
