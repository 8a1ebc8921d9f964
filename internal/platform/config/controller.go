package config

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// controllerFile is the name of the controller's configuration file.
const controllerFile = "linstor.toml"

// Listen is an address on which the API is served.
type Listen struct {
	Enabled bool
	Address string
	Port    int
}

// Addr returns the address to listen on, or "" if the listener is disabled.
func (l Listen) Addr() string {
	if !l.Enabled {
		return ""
	}
	return joinHostPort(l.Address, l.Port)
}

// Controller holds the controller's settings.
type Controller struct {
	settings
	HTTP     Listen
	HTTPS    Listen
	HTTPSPEM Certificates
	// HTTPSKeystores is empty unless HTTPS uses it instead of HTTPSPEM.
	HTTPSKeystores Keystores
	// Gateway is an additional HTTP address for clients of LINSTOR Gateway.
	Gateway Listen
	// GUIDir is the directory of LINBIT's GUI. If it exists, it is served under /ui/.
	GUIDir string
	// SatellitePEM holds the certificates for satellite connections of type SSL.
	SatellitePEM Certificates
	// SatelliteKeystores is used for satellite connections of type SSL if no PEM files are configured.
	SatelliteKeystores Keystores
	// RequireJoinToken requires new satellites to present the token that 'node create' prints.
	RequireJoinToken bool
	DB               Database
	Logging          Logging
	Access           Access
	LDAP             LDAP
	// MasterPassphrase unlocks the cluster's secrets at startup.
	MasterPassphrase string
	// PassphraseCommand is a program with its arguments that prints the master passphrase. MasterPassphrase
	// takes precedence.
	PassphraseCommand []string
	// SatelliteTimeout is how long an API request waits for satellites.
	SatelliteTimeout time.Duration
	// Args holds the command-line arguments that are not options.
	Args []string

	httpsWarnings []Warning
	accessLogPath string
	accessLogMode string
}

// LDAP configures the LDAP server that authenticates users.
type LDAP struct {
	Enabled      bool
	PublicAccess bool
	URI, DN      string
	SearchBase   string
	SearchFilter string
	// GroupBase is the parent entry of the groups that access.roles names without their DN.
	GroupBase string
}

// DefaultController returns the controller's default settings.
func DefaultController() *Controller {
	c := &Controller{
		HTTP:             Listen{Enabled: true, Address: "::", Port: 3370},
		HTTPS:            Listen{Address: "::", Port: 3371},
		Gateway:          Listen{Address: "::", Port: 8337},
		DB:               Database{Path: holdfastDir + databaseFile, BackupInterval: 24 * time.Hour, BackupKeep: 7},
		Logging:          Logging{Level: "INFO", Format: "auto", Directory: "/var/log/holdfast-controller"},
		GUIDir:           "/usr/share/linstor-server/ui",
		SatelliteTimeout: 30 * time.Second,
		Access:           Access{TokenFile: "/var/lib/holdfast-controller/auth.json"},
		accessLogPath:    "rest-access.log",
		accessLogMode:    "NO_LOG",
	}
	c.fields = c.buildFields()
	c.options = c.buildOptions()
	for _, f := range c.fields {
		f.source = sourceDefault
	}
	return c
}

// LoadController loads the controller's settings. If WantsHelp or WantsVersion is true, only the command line
// has been read.
func LoadController(in Input) (*Controller, error) {
	c := DefaultController()
	c.in = in
	rest, err := c.load(controllerFile)
	c.Args = rest
	if c.help || c.version {
		return c, err
	}
	if isUsageError(err) {
		return c, err
	}
	if !c.isSet("db.path") && in.Stat != nil {
		c.DB.Path = defaultDatabase(in.Stat)
	}
	c.resolveHTTPS()
	problems := Problems(nil).add(err).add(c.readPassphraseCredential())
	return c, append(problems, append(c.check(), c.validateDependencies()...)...).orNil()
}

// validateDependencies runs the checks that involve several settings.
func (c *Controller) validateDependencies() (problems Problems) {
	if !c.HTTP.Enabled && !c.HTTPS.Enabled {
		problems = append(problems,
			c.problem("http.enabled", "neither HTTP nor HTTPS is enabled", "enable one of them"))
	}
	if c.HTTPS.Enabled && c.HTTPSKeystores.Keystore == "" {
		if key := c.HTTPSPEM.firstMissingSetting("https", c.isSet("https.truststore")); key != "" {
			problems = append(problems, c.problem("https.enabled", "HTTPS requires "+key, fixUsePEMFiles))
		}
	}
	problems = append(problems, c.validateAccess()...)
	problems = append(problems, c.validateDatabase()...)
	if key := c.SatellitePEM.firstMissingSetting("satellites", true); c.SatellitePEM != (Certificates{}) && key != "" {
		problems = append(problems,
			c.problem(key, "is also required, because SSL satellite connections use certificates on both sides",
				fixUsePEMFiles))
	}
	return problems
}

// Warnings returns the settings that are valid but may not have the intended effect.
func (c *Controller) Warnings() []Warning {
	return slices.Concat(c.ignoredWarnings(), c.httpsWarnings, c.accessWarnings(), c.databaseWarnings(),
		c.passphraseWarnings())
}

// Settings returns the settings in the format of the API.
func (c *Controller) Settings() v1.ControllerConfig {
	level := v1.LogLevel(strings.ToUpper(c.Logging.Level))
	linstor := level
	if c.Logging.LinstorLevel != "" {
		linstor = v1.LogLevel(strings.ToUpper(c.Logging.LinstorLevel))
	}
	db := &v1.ControllerConfigDb{
		ConnectionURL:     c.DB.RedactedURL(),
		CaCertificate:     c.DB.PEM.CA,
		ClientCertificate: c.DB.PEM.Certificate,
	}
	if c.DB.InMemory {
		db.ConnectionURL, db.InMemory = "", "mem"
	}
	return v1.ControllerConfig{
		Config: &v1.ControllerConfigConfig{Dir: c.dir},
		Debug:  &v1.ControllerConfigDebug{},
		Log: &v1.ControllerConfigLog{
			PrintStackTrace:    new(false),
			Directory:          c.Logging.Directory,
			Level:              level,
			LevelGlobal:        level,
			LevelLinstor:       linstor,
			LevelLinstorGlobal: linstor,
			RestAccessLogPath:  c.accessLogPath,
			RestAccessMode:     c.accessLogMode,
		},
		DB: db,
		HTTP: &v1.ControllerConfigHttp{
			Enabled:       c.HTTP.Enabled,
			ListenAddress: c.HTTP.Address,
			Port:          int32(c.HTTP.Port),
		},
		HTTPS: &v1.ControllerConfigHttps{
			Enabled:       c.HTTPS.Enabled || c.DefaultHTTPSAddr() != "",
			ListenAddress: c.HTTPS.Address,
			Port:          int32(c.HTTPS.Port),
		},
		LDAP: &v1.ControllerConfigLdap{
			Enabled:             c.LDAP.Enabled,
			PublicAccessAllowed: c.LDAP.PublicAccess,
			URI:                 c.LDAP.URI,
			Dn:                  c.LDAP.DN,
			SearchBase:          c.LDAP.SearchBase,
			SearchFilter:        c.LDAP.SearchFilter,
		},
	}
}

// Usage prints the controller's usage message.
func (c *Controller) Usage(w io.Writer) {
	fmt.Fprint(w, `usage: holdfast-controller [options]
       holdfast-controller config show [--json] [options]
       holdfast-controller db check|repair|export|import|move|export-linstor ... [options]
       holdfast-controller db restore-to-time|restore-from-s3 ... [options]
       holdfast-controller member init|add|join|remove|list|rotate-ca|force-new-cluster|dissolve ... [options]
       holdfast-controller cluster init ...
       holdfast-controller adopt inspect|shadow|switch|revert|status ...

`)
	c.writeOptions(w)
	fmt.Fprint(w, "\nexample:\n  holdfast-controller db export /root/cluster.json\n")
}
