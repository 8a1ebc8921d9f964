package config

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// satelliteFile is the name of the satellite's configuration file.
const satelliteFile = "linstor_satellite.toml"

// Default ports of the satellite, by connection type.
const (
	plainPort = 3366
	sslPort   = 3367
)

// Satellite holds the satellite's settings.
type Satellite struct {
	settings
	// Type is plain or ssl.
	Type    string
	Address string
	Port    int
	PEM     Certificates
	// Keystores is used if no PEM files are configured.
	Keystores Keystores
	// DisableTLS disables the cluster's built-in TLS on the controller link.
	DisableTLS bool
	// ClaimWindow is how long after startup a satellite that belongs to no cluster accepts a controller that
	// wants to add it to a cluster. This is called claiming the satellite.
	ClaimWindow time.Duration
	// Cluster is the fingerprint of the only cluster that may claim the satellite. If it is empty, any
	// cluster may.
	Cluster string
	// MinTLSVersion is the minimum TLS version.
	MinTLSVersion string
	// Node overrides the node name. If it is empty, the name sent by the controller is used.
	Node string
	// StateDir stores the node's desired state across restarts.
	StateDir string
	// WriteToken enables the file with the node's API token.
	WriteToken bool
	// Workers is the number of resources that are processed concurrently.
	Workers int
	// Handlers lists the executables that DRBD may run as event handlers, in addition to those of drbd-utils.
	Handlers []string
	Logging  Logging
	// Args holds the command-line arguments that are not options.
	Args []string
	// ExtFileDirs lists the directories that external files may be written to.
	ExtFileDirs []string
}

// DefaultSatellite returns the satellite's default settings.
func DefaultSatellite() *Satellite {
	s := &Satellite{
		Type:          "plain",
		Address:       "::",
		Port:          plainPort,
		MinTLSVersion: "TLSv1.2",
		StateDir:      "/var/lib/holdfast-satellite",
		WriteToken:    true,
		ClaimWindow:   10 * time.Minute,
		Workers:       4,
		Logging:       Logging{Level: "INFO", Format: "auto", Directory: "/var/log/holdfast-satellite"},
	}
	s.fields = s.buildFields()
	s.options = s.buildOptions()
	for _, f := range s.fields {
		f.source = sourceDefault
	}
	return s
}

// LoadSatellite loads the satellite's settings. If WantsHelp or WantsVersion is true, only the command line
// has been read.
func LoadSatellite(in Input) (*Satellite, error) {
	s := DefaultSatellite()
	s.in = in
	rest, err := s.load(satelliteFile)
	s.Args = rest
	if s.help || s.version {
		return s, err
	}
	if isUsageError(err) {
		return s, err
	}
	// LS_PLAIN_PORT_OVERRIDE applies only to plain connections.
	if port := s.find("netcom.port"); s.IsSSL() &&
		(port.source == sourceDefault || port.source == "environment LS_PLAIN_PORT_OVERRIDE") {
		s.Port, port.source = sslPort, sourceDefault
	}
	problems := append(Problems(nil).add(err), s.check()...)
	if key := s.firstMissingSSLSetting(); s.IsSSL() && key != "" {
		problems = append(problems,
			s.problem("netcom.type", "type ssl requires "+key, "specify the paths of PEM files or Java keystores"))
	}
	return s, problems.orNil()
}

// firstMissingSSLSetting returns the first setting that type ssl requires and that is not set, or "".
func (s *Satellite) firstMissingSSLSetting() string {
	switch {
	case s.PEM != (Certificates{}) || s.Keystores.Keystore == "":
		return s.PEM.firstMissingSetting("netcom", true)
	case s.Keystores.Truststore == "":
		return "netcom.trusted_certificates"
	}
	return ""
}

// IsSSL reports whether the connection type is ssl, which requires the controller to present a certificate.
func (s *Satellite) IsSSL() bool { return strings.EqualFold(s.Type, "ssl") }

// Addr returns the address to listen on.
func (s *Satellite) Addr() string { return joinHostPort(s.Address, s.Port) }

// Warnings returns the settings that are valid but may not have the intended effect.
func (s *Satellite) Warnings() []Warning {
	ws := s.ignoredWarnings()
	if !s.IsSSL() && s.PEM != (Certificates{}) {
		i := slices.IndexFunc(s.fields, func(f *field) bool {
			return strings.HasPrefix(f.key, "netcom.") && f.source != sourceDefault
		})
		ws = append(ws, Warning{
			Source: s.fields[i].source,
			Key:    "netcom.type",
			Reason: "certificates are configured, but the type is plain; set it to ssl to use them",
		})
	}
	if !slices.Contains([]string{"tls", "tlsv1.2", "tlsv1.3"}, strings.ToLower(s.MinTLSVersion)) {
		const key = "netcom.ssl_protocol"
		ws = append(ws, Warning{Source: s.find(key).source, Key: key, Reason: "is obsolete; TLSv1.2 is the minimum"})
	}
	if s.DisableTLS {
		ws = append(ws, Warning{
			Source: s.find("netcom.plain").source,
			Key:    "netcom.plain",
			Reason: "the cluster's built-in TLS is disabled: any client that can reach the port controls " +
				"this node's disks",
		})
	}
	return ws
}

// Usage prints the satellite's usage message.
func (s *Satellite) Usage(w io.Writer) {
	fmt.Fprint(w, `usage: holdfast-satellite [options]
       holdfast-satellite status|join|leave ... [options]
       holdfast-satellite check [--device PATH] [--controller] [--json]
       holdfast-satellite reactor COMMAND ...
       holdfast-satellite watchdog [options]
       holdfast-satellite tlshd [options] [DIRECTORY]
       holdfast-satellite config show [--json] [options]

`)
	s.writeOptions(w)
	fmt.Fprint(w, "\nexample:\n  holdfast-satellite status\n")
}

func (s *Satellite) buildFields() []*field {
	fields := []*field{
		{key: "netcom.type", ptr: &s.Type, check: oneOf(&s.Type, "plain", "ssl"),
			help: "`plain` uses only the cluster's built-in TLS; `ssl` adds an outer TLS layer with your own " +
				"certificates."},
		{key: "netcom.bind_address", ptr: &s.Address, check: checkAddress(&s.Address),
			help: "Address to listen on; `::` means all addresses."},
		{key: "netcom.port", ptr: &s.Port, check: inRange(&s.Port, 0, 65535),
			help: "Port that the controller connects to. With type `ssl`, the default is 3367."},
		{key: "netcom.ssl_protocol", ptr: &s.MinTLSVersion,
			check: oneOf(&s.MinTLSVersion, "TLSv1.2", "TLSv1.3", "TLS", "TLSv1", "TLSv1.1", "SSL", "SSLv3"),
			help:  "Minimum TLS version for type `ssl`: `TLSv1.2` or `TLSv1.3`."},
	}
	fields = append(fields, s.PEM.fields("netcom", "type `ssl`", "the controller's certificate")...)
	fields = append(fields,
		&field{key: "netcom.plain", ptr: &s.DisableTLS,
			help: "Disable the cluster's built-in TLS. Any client that reaches the port then controls the node's " +
				"disks."},
		&field{key: "netcom.claim_time", ptr: &s.ClaimWindow,
			help: "How long after its start a satellite that belongs to no cluster can be claimed by a " +
				"controller; `0s` requires a join token."},
		&field{key: "netcom.cluster", ptr: &s.Cluster, check: checkFingerprint(&s.Cluster),
			help: "Fingerprint of the only cluster that may claim the satellite, at any time."},
	)
	fields = append(fields,
		&field{key: "satellite.node_name", ptr: &s.Node,
			help: "Name of this node, if it differs from the host name."},
		&field{key: "satellite.state_directory", ptr: &s.StateDir, check: checkNotEmpty(&s.StateDir),
			help: "Directory that keeps the satellite's state across restarts."},
		&field{key: "satellite.workers", ptr: &s.Workers, check: inRange(&s.Workers, 1, 64),
			help: "Number of resources that are processed concurrently, from 1 to 64."},
		&field{key: "satellite.write_token", ptr: &s.WriteToken,
			help: "Whether the node's API token is written to `/var/lib/linstor.d/auth.json`."},
		&field{key: "files.allowExtFiles", ptr: &s.ExtFileDirs, check: checkDirectories(&s.ExtFileDirs),
			help: "Directories that external files may be written to."},
		&field{key: "drbd.handlers", ptr: &s.Handlers, check: checkExecutables(&s.Handlers),
			help: "Executables that DRBD may run as handlers, in addition to the scripts of drbd-utils."},
	)
	fields = append(fields, s.Logging.fields()...)
	return append(fields,
		&field{key: "netcom.server_certificate", ptr: &s.Keystores.Keystore,
			help: "Java keystore with the certificate for type `ssl`, instead of PEM files."},
		&field{key: "netcom.key_password", ptr: &s.Keystores.KeyPassword, secret: true,
			help: "Password of the key in `netcom.server_certificate`."},
		&field{key: "netcom.keystore_password", ptr: &s.Keystores.KeystorePassword, secret: true,
			help: "Password of `netcom.server_certificate`."},
		&field{key: "netcom.trusted_certificates", ptr: &s.Keystores.Truststore,
			help: "Java keystore with the certificates that are trusted for type `ssl`."},
		&field{key: "netcom.truststore_password", ptr: &s.Keystores.TruststorePassword, secret: true,
			help: "Password of `netcom.trusted_certificates`."},
		&field{key: "logging.print_stack_trace", ptr: new(bool), ignoreReason: reasonNoStackTrace},
		&field{key: "debug.console", ptr: new(bool), ignoreReason: reasonNoConsole},
		&field{key: "satellite.keep_res", ptr: new(string), ignoreReason: reasonFilesAlwaysKept},
		&field{key: "satellite.skip_checks", ptr: new(bool), ignoreReason: reasonIgnoredByLinstor},
		&field{key: "satellite.special", ptr: new(bool), ignoreReason: reasonNoSpecialSatellite},
	)
}

func (s *Satellite) buildOptions() []option {
	specific := []option{
		{env: "LS_PLAIN_PORT_OVERRIDE", keys: toKey("netcom.port")},
		{long: "port", arg: "PORT", help: "port that the controller connects to", keys: toKey("netcom.port")},
		{
			env:  "LS_BIND_ADDRESS",
			long: "bind-address",
			arg:  "ADDRESS",
			help: "address to listen on",
			keys: bindTo("netcom.bind_address", "netcom.port"),
		},
		{
			env:  "LS_OVERRIDE_NODE_NAME",
			long: "override-node-name",
			arg:  "NAME",
			help: "name of this node",
			keys: toKey("satellite.node_name"),
		},
		{
			env:  "LS_ALLOW_EXT_FILES",
			long: "allow-ext-files",
			arg:  "DIRS",
			help: "directories that external files may be written to",
			keys: toKey("files.allowExtFiles"),
		},
		{
			env:    "LS_KEEP_RES",
			long:   "keep-res",
			short:  "k",
			arg:    "REGEX",
			hidden: true,
			keys:   toKey("satellite.keep_res"),
		},
		{long: "skip-hostname-check", short: "s", hidden: true, keys: toKey("satellite.skip_checks")},
		{long: "skip-drbd-check", hidden: true, keys: toKey("satellite.skip_checks")},
		{long: "remote-spdk", hidden: true, keys: toKey("satellite.special")},
		{long: "ebs", hidden: true, keys: toKey("satellite.special")},
	}
	return append(append(s.Logging.options(), specific...), javaOptions()...)
}
