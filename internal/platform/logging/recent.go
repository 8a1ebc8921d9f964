package logging

import (
	"context"
	"log/slog"
	"slices"
	"sync"
)

// RecentLines keeps the most recent log lines in memory for support reports, because a controller may run in
// an environment that does not store its log.
type RecentLines struct {
	mu         sync.Mutex
	limitBytes int
	text       []byte
}

// WithRecentLines returns a logger that also keeps the last limitBytes bytes of its output in memory.
func WithRecentLines(l *slog.Logger, limitBytes int) (*slog.Logger, *RecentLines) {
	r := &RecentLines{limitBytes: limitBytes}
	// The in-memory handler accepts every level; l decides which records are logged.
	inMemory := slog.NewTextHandler(r, &slog.HandlerOptions{Level: slog.LevelDebug - 4})
	return slog.New(teeHandler{l.Handler(), inMemory}), r
}

// Write implements io.Writer. Each call must contain complete lines.
func (r *RecentLines) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.text = append(r.text, line...)
	if len(r.text) > 2*r.limitBytes {
		r.text = slices.Clone(r.text[len(r.text)-r.limitBytes:])
	}
	return len(line), nil
}

// Text returns the lines, oldest first. The first line may be truncated.
func (r *RecentLines) Text() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.text[max(0, len(r.text)-r.limitBytes):])
}

// teeHandler sends records to two handlers. The first handler determines which levels are enabled.
type teeHandler struct{ first, second slog.Handler }

func (b teeHandler) Enabled(ctx context.Context, l slog.Level) bool { return b.first.Enabled(ctx, l) }

func (b teeHandler) Handle(ctx context.Context, r slog.Record) error {
	// Writing to memory cannot fail.
	_ = b.second.Handle(ctx, r.Clone())
	return b.first.Handle(ctx, r)
}

func (b teeHandler) WithAttrs(as []slog.Attr) slog.Handler {
	return teeHandler{b.first.WithAttrs(as), b.second.WithAttrs(as)}
}

func (b teeHandler) WithGroup(name string) slog.Handler {
	return teeHandler{b.first.WithGroup(name), b.second.WithGroup(name)}
}
