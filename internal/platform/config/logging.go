package config

import (
	"cmp"
	"log/slog"

	"github.com/holdfast-storage/holdfast/internal/platform/logging"
)

// Logging holds a daemon's log settings.
type Logging struct {
	// In LINSTOR, Level is the global log level and LinstorLevel is the level without libraries. In Holdfast,
	// LinstorLevel overrides Level if it is set.
	Level        string
	LinstorLevel string
	Format       string
	// Directory is the directory for error reports.
	Directory string
}

// SlogLevel returns the initial log level. The level names were validated during loading.
func (l Logging) SlogLevel() slog.Level {
	level, err := logging.Level(cmp.Or(l.LinstorLevel, l.Level))
	if err != nil {
		return slog.LevelInfo
	}
	return level
}

func (l *Logging) fields() []*field {
	levels := []string{"ERROR", "WARN", "INFO", "DEBUG", "TRACE"}
	return []*field{
		{key: "logging.level", ptr: &l.Level, check: oneOf(&l.Level, levels...)},
		{
			key:   "logging.linstor_level",
			ptr:   &l.LinstorLevel,
			check: orUnset(&l.LinstorLevel, oneOf(&l.LinstorLevel, levels...)),
		},
		{key: "logging.format", ptr: &l.Format, check: oneOf(&l.Format, logging.Formats()...)},
		{key: "logging.directory", ptr: &l.Directory},
	}
}

func (l *Logging) options() []option {
	return []option{
		{long: "logs", short: "l", arg: "DIR", help: "directory for error reports", keys: toKey("logging.directory")},
		{long: "log-level", arg: "LEVEL", help: "ERROR, WARN, INFO, DEBUG or TRACE", keys: toKey("logging.level")},
		{long: "log-level-linstor", arg: "LEVEL", help: "overrides --log-level", keys: toKey("logging.linstor_level")},
	}
}

// Certificates names PEM files. They are reloaded when they change.
type Certificates struct {
	Certificate string
	Key         string
	CA          string
}

// IsSet reports whether both a certificate and a key are configured.
func (c Certificates) IsSet() bool { return c.Certificate != "" && c.Key != "" }

func (c *Certificates) fields(section string) []*field {
	return []*field{
		{key: section + ".certificate", ptr: &c.Certificate},
		{key: section + ".key", ptr: &c.Key},
		{key: section + ".ca", ptr: &c.CA},
	}
}

// Keystores names Java keystores in JKS or PKCS #12 format, as an alternative to PEM files.
type Keystores struct {
	Keystore           string
	KeystorePassword   string
	KeyPassword        string
	Truststore         string
	TruststorePassword string
}

// missingKey returns the first required PEM setting of a section that is not set, or "".
func (c Certificates) missingKey(section string, withCA bool) (key string) {
	switch {
	case c.Certificate == "":
		return section + ".certificate"
	case c.Key == "":
		return section + ".key"
	case withCA && c.CA == "":
		return section + ".ca"
	}
	return ""
}

// pemFix explains how to convert a Java keystore to the PEM files that the API listener requires.
const pemFix = "specify the paths of PEM files; convert a Java keystore with 'keytool -importkeystore -deststoretype " +
	"pkcs12' and 'openssl pkcs12'"
