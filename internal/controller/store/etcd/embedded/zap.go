package embedded

import (
	"context"
	"log/slog"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// zapTo lets the server's errors appear in the controller's log.
func zapTo(log *slog.Logger) *zap.Logger { return zap.New(bridge{log: log}) }

// bridge is a core of zap's that writes to slog.
type bridge struct {
	log    *slog.Logger
	fields []zapcore.Field
}

// Enabled tells whether a level is of interest: what the server warns of, it tries again.
func (b bridge) Enabled(l zapcore.Level) bool {
	return l >= zapcore.ErrorLevel || b.log.Enabled(context.Background(), slog.LevelDebug) && l >= zapcore.WarnLevel
}

// With adds fields.
func (b bridge) With(f []zapcore.Field) zapcore.Core {
	b.fields = append(b.fields[:len(b.fields):len(b.fields)], f...)
	return b
}

// Check adds the core to those that write an entry.
func (b bridge) Check(e zapcore.Entry, c *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if b.Enabled(e.Level) {
		return c.AddCore(e, b)
	}
	return c
}

// Write writes an entry.
func (b bridge) Write(e zapcore.Entry, f []zapcore.Field) error {
	switch e.Message {
	case "failed to update storage version", "bootstrap failed":
		return nil // a new member does the one a moment later; the other is an error of the start
	}
	enc := zapcore.NewMapObjectEncoder()
	for _, x := range append(b.fields[:len(b.fields):len(b.fields)], f...) {
		x.AddTo(enc)
	}
	level := slog.LevelDebug
	if e.Level >= zapcore.ErrorLevel {
		level = slog.LevelError
	}
	b.log.Log(context.Background(), level, "etcd: "+e.Message, "details", enc.Fields)
	return nil
}

// Sync does nothing: entries are written at once.
func (bridge) Sync() error { return nil }
