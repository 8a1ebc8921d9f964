// Package logging sets up logging for the daemons. The main package creates one slog.Logger on stderr and
// passes it down. Its level can be changed at run time.
//
// Invariants: there is no global state, and slog.SetDefault is never called. The package determines the
// format of records, not what is logged.
package logging

import (
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"strings"
	"syscall"
)

// Format is a log format.
type Format string

// Log formats. Auto means Journal if stderr is connected to the journal, and Text otherwise.
const (
	Auto    Format = "auto"
	Text    Format = "text"
	JSON    Format = "json"
	Journal Format = "journal"
)

// Formats returns the names of all formats, for validation and help texts.
func Formats() []string {
	return []string{string(Auto), string(Text), string(JSON), string(Journal)}
}

// New returns a logger that writes to w. The caller must resolve Auto first; see Resolve.
func New(w io.Writer, f Format, level slog.Leveler) *slog.Logger {
	opts := &slog.HandlerOptions{Level: level}
	switch f {
	case JSON:
		return slog.New(slog.NewJSONHandler(w, opts))
	case Journal:
		return slog.New(newJournalHandler(w, opts))
	default:
		return slog.New(slog.NewTextHandler(w, opts))
	}
}

// Resolve turns Auto into Journal or Text. The parameter stream is the value of JOURNAL_STREAM, which systemd
// sets to the device and inode of the journal's socket. It is compared with stderr, because child processes
// inherit the variable even if their stderr is redirected.
func Resolve(f Format, stream string, stderr interface{ Stat() (fs.FileInfo, error) }) Format {
	if f != Auto && f != "" {
		return f
	}
	info, err := stderr.Stat()
	if err != nil {
		return Text
	}
	if st, ok := info.Sys().(*syscall.Stat_t); ok && stream == fmt.Sprintf("%d:%d", st.Dev, st.Ino) {
		return Journal
	}
	return Text
}

// ParseLevel parses ERROR, WARN, INFO, DEBUG or TRACE. There is no level below debug, so TRACE is the same as
// DEBUG.
func ParseLevel(name string) (slog.Level, error) {
	switch strings.ToUpper(name) {
	case "ERROR":
		return slog.LevelError, nil
	case "WARN":
		return slog.LevelWarn, nil
	case "INFO":
		return slog.LevelInfo, nil
	case "DEBUG", "TRACE":
		return slog.LevelDebug, nil
	}
	return 0, fmt.Errorf("unknown log level %q; use ERROR, WARN, INFO, DEBUG or TRACE", name)
}

// LevelName returns the name that the API uses for a level.
func LevelName(l slog.Level) string {
	switch {
	case l >= slog.LevelError:
		return "ERROR"
	case l >= slog.LevelWarn:
		return "WARN"
	case l >= slog.LevelInfo:
		return "INFO"
	}
	return "DEBUG"
}
