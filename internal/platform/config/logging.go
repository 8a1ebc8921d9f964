package config

import (
	"cmp"
	"log/slog"

	"github.com/holdfast-storage/holdfast/internal/platform/logging"
)

// Logging holds a daemon's log settings.
type Logging struct {
	// Level is the log level. LinstorLevel overrides it if it is set. Both settings exist for compatibility:
	// LINSTOR applies Level to its libraries and LinstorLevel to its own code.
	Level        string
	LinstorLevel string
	Format       string
	// Directory is the directory for error reports.
	Directory string
}

// SlogLevel returns the initial log level. The level names were validated during loading.
func (l Logging) SlogLevel() slog.Level {
	level, err := logging.ParseLevel(cmp.Or(l.LinstorLevel, l.Level))
	if err != nil {
		return slog.LevelInfo
	}
	return level
}

func (l *Logging) fields() []*field {
	levels := []string{"ERROR", "WARN", "INFO", "DEBUG", "TRACE"}
	return []*field{
		{key: "logging.level", ptr: &l.Level, check: oneOf(&l.Level, levels...),
			help: "Log level: `ERROR`, `WARN`, `INFO`, `DEBUG` or `TRACE`."},
		{
			key:   "logging.linstor_level",
			help:  "Overrides `logging.level` if it is set.",
			ptr:   &l.LinstorLevel,
			check: orUnset(&l.LinstorLevel, oneOf(&l.LinstorLevel, levels...)),
		},
		{key: "logging.format", ptr: &l.Format, check: oneOf(&l.Format, logging.Formats()...),
			help: "Log format: `text`, `json`, `journal`, or `auto`, which detects the journal."},
		{key: "logging.directory", ptr: &l.Directory,
			help: "Directory for error reports."},
	}
}

func (l *Logging) options() []option {
	return []option{
		{env: "LS_LOG_DIRECTORY", long: "logs", short: "l", arg: "DIR", help: "directory for error reports",
			keys: toKey("logging.directory")},
		{env: "LS_LOG_LEVEL", long: "log-level", arg: "LEVEL", help: "ERROR, WARN, INFO, DEBUG or TRACE",
			keys: toKey("logging.level")},
		{env: "LS_LOG_LEVEL_LINSTOR", long: "log-level-linstor", arg: "LEVEL", help: "overrides --log-level",
			keys: toKey("logging.linstor_level")},
	}
}
