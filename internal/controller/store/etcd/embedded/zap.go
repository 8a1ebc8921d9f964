package embedded

import (
	"context"
	"log/slog"
	"slices"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// newZapLogger returns a logger that forwards the etcd server's errors to the controller's log.
func newZapLogger(log *slog.Logger) *zap.Logger { return zap.New(slogCore{log: log}) }

// slogCore is a zapcore.Core that writes to slog.
type slogCore struct {
	log    *slog.Logger
	fields []zapcore.Field
}

// Enabled reports whether a level is logged. Warnings are logged only for debugging, because the server
// retries the operations that it warns about.
func (b slogCore) Enabled(l zapcore.Level) bool {
	return l >= zapcore.ErrorLevel || (b.log.Enabled(context.Background(), slog.LevelDebug) && l >= zapcore.WarnLevel)
}

// With implements zapcore.Core.
func (b slogCore) With(f []zapcore.Field) zapcore.Core {
	b.fields = append(slices.Clip(b.fields), f...)
	return b
}

// Check implements zapcore.Core.
func (b slogCore) Check(e zapcore.Entry, c *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if b.Enabled(e.Level) {
		return c.AddCore(e, b)
	}
	return c
}

// Write implements zapcore.Core.
func (b slogCore) Write(e zapcore.Entry, f []zapcore.Field) error {
	switch e.Message {
	case "failed to update storage version", "bootstrap failed":
		return nil // Skip both errors. The first resolves shortly on a new member, and StartEtcd returns the second.
	case "setting up serving from embedded etcd failed.":
		return nil // Every shutdown logs this, and a real failure is reported by the server's error channel.
	}
	enc := zapcore.NewMapObjectEncoder()
	for _, x := range append(slices.Clip(b.fields), f...) {
		x.AddTo(enc)
	}
	level := slog.LevelDebug
	if e.Level >= zapcore.ErrorLevel {
		level = slog.LevelError
	}
	b.log.Log(context.Background(), level, "etcd: "+e.Message, "details", enc.Fields)
	return nil
}

// Sync does nothing, because entries are not buffered.
func (slogCore) Sync() error { return nil }
