package config

import (
	"errors"
	"fmt"
	"path"
	"strings"
)

// Reasons why a key of upstream's has no effect here.
const (
	noJKS       = "Java keystores are not read; use certificate, key and ca with PEM files"
	noK8sDB     = "the state is not kept in Kubernetes"
	noEtcdLimit = "batches are as large as etcd takes them"
	noAccessLog = "requests are logged with the rest, at level DEBUG"
	noConsole   = "there is no debug console"
	noTrace     = "errors carry what was being done instead of a stack trace"
	noCheck     = "a database of a newer version is never opened"
	noSpecial   = "this kind of satellite does not exist here"
	noKeep      = "resource files of others are never touched"
	noSkip      = "upstream ignores it too"
)

func (c *Controller) table() []*field {
	fields := []*field{
		{key: "http.enabled", ptr: &c.HTTP.Enabled},
		{key: "http.listen_addr", ptr: &c.HTTP.Address, check: isAddress(&c.HTTP.Address)},
		{key: "http.port", ptr: &c.HTTP.Port, check: inRange(&c.HTTP.Port, 0, 65535)},
		{key: "https.enabled", ptr: &c.HTTPS.Enabled},
		{key: "https.listen_addr", ptr: &c.HTTPS.Address, check: isAddress(&c.HTTPS.Address)},
		{key: "https.port", ptr: &c.HTTPS.Port, check: inRange(&c.HTTPS.Port, 0, 65535)},
		{key: "gateway.enabled", ptr: &c.Gateway.Enabled},
		{key: "gateway.listen_addr", ptr: &c.Gateway.Address, check: isAddress(&c.Gateway.Address)},
		{key: "gateway.port", ptr: &c.Gateway.Port, check: inRange(&c.Gateway.Port, 0, 65535)},
		{key: "webUi.directory", ptr: &c.GUI},
	}
	fields = append(fields, c.HTTPSPEM.fields("https")...)
	fields = append(fields, c.Satellites.fields("satellites")...)
	fields = append(fields,
		&field{key: "satellites.keystore", ptr: &c.SatelliteKeystores.Own},
		&field{key: "satellites.keystore_password", ptr: &c.SatelliteKeystores.OwnPassword, secret: true},
		&field{key: "satellites.key_password", ptr: &c.SatelliteKeystores.KeyPassword, secret: true},
		&field{key: "satellites.truststore", ptr: &c.SatelliteKeystores.Trusted},
		&field{key: "satellites.truststore_password", ptr: &c.SatelliteKeystores.TrustedPassword, secret: true},
		&field{key: "satellites.join_token", ptr: &c.JoinToken},
	)
	fields = append(fields,
		&field{key: "encrypt.passphrase", ptr: &c.MasterPassphrase, secret: true},
		&field{key: "controller.wait", ptr: &c.Wait},
	)
	fields = append(fields, c.DB.fields()...)
	fields = append(fields, c.accessFields()...)
	fields = append(fields, c.Logging.fields()...)
	return append(fields, c.inertTable()...)
}

func (c *Controller) inertTable() []*field {
	return []*field{
		{key: "https.keystore", ptr: new(string), inert: noJKS},
		{key: "https.keystore_password", ptr: new(string), inert: noJKS, secret: true},
		{key: "https.truststore", ptr: new(string), inert: noJKS},
		{key: "https.truststore_password", ptr: new(string), inert: noJKS, secret: true},
		{key: "db.disable_version_check", ptr: new(bool), inert: noCheck},
		{key: "db.k8s.request_retries", ptr: new(3), inert: noK8sDB},
		{key: "db.k8s.max_rollback_entries", ptr: new(100), inert: noK8sDB},
		{key: "db.etcd.operations_per_transaction", ptr: new(0), inert: noEtcdLimit},
		{key: "logging.rest_access_log_path", ptr: &c.accessLogPath, inert: noAccessLog},
		{key: "logging.rest_access_log_mode", ptr: &c.accessLogMode, inert: noAccessLog},
		{key: "logging.print_stack_trace", ptr: new(bool), inert: noTrace},
		{key: "debug.console", ptr: new(bool), inert: noConsole},
	}
}

func (c *Controller) optionTable() []option {
	own := []option{
		{env: "LS_REST_BIND_ADDRESS", long: "rest-bind", arg: "ADDRESS[:PORT]", help: "where HTTP is served", keys: bindTo("http.listen_addr", "http.port")},
		{env: "LS_REST_BIND_ADDRESS_SECURE", long: "rest-bind-secure", arg: "ADDRESS[:PORT]", help: "where HTTPS is served",
			keys: bindTo("https.listen_addr", "https.port")},
		{long: "memory-database", help: "keep the state in memory only", keys: to("db.in_memory")},
		{env: "MASTER_PASSPHRASE", keys: to("encrypt.passphrase")},
		{env: "LS_WEBUI_DIRECTORY", long: "webui-directory", arg: "DIR", help: "folder of LINBIT's GUI, which is served below /ui/ if it is there", keys: to("webUi.directory")},
		{long: "disable-db-version-check", hidden: true, keys: to("db.disable_version_check")},
	}
	return append(append(c.Logging.options(), own...), javaOptions()...)
}

// javaOptions are accepted so that existing units and images keep working.
func javaOptions() []option {
	return []option{
		{long: "debug-console", short: "d", hidden: true, keys: to("debug.console")},
		{long: "stack-traces", short: "p", hidden: true, keys: to("logging.print_stack_trace")},
	}
}

func notEmpty(p *string) func() (string, string) {
	return func() (string, string) {
		if *p == "" {
			return "is empty", "give a path"
		}
		return "", ""
	}
}

func isFingerprint(p *string) func() (string, string) {
	return func() (string, string) {
		*p = strings.ToLower(strings.TrimSpace(*p))
		if *p != "" && (len(*p) != 32 || strings.Trim(*p, "0123456789abcdef") != "") {
			return fmt.Sprintf("%q is no fingerprint of a cluster", *p), "give the 32 hexadecimal digits that 'linstor -m controller version' shows as cluster"
		}
		return "", ""
	}
}

func arePaths(list *[]string) func() (string, string) {
	return func() (string, string) {
		for _, p := range *list {
			if !path.IsAbs(p) || path.Clean(p) != p || strings.ContainsAny(p, " \t") {
				return fmt.Sprintf("%q is no absolute path", p), "give programs by their absolute paths, without arguments"
			}
		}
		return "", ""
	}
}

// areFolders also takes them with a slash at the end.
func areFolders(list *[]string) func() (string, string) {
	return func() (string, string) {
		for i, p := range *list {
			if !path.IsAbs(p) {
				return fmt.Sprintf("%q is no absolute path", p), "give folders by their absolute paths"
			}
			(*list)[i] = path.Clean(p)
		}
		return "", ""
	}
}

func isUsage(err error) bool {
	_, ok := errors.AsType[*UsageError](err)
	return ok
}
