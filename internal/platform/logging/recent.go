package logging

import (
	"context"
	"log/slog"
	"slices"
	"sync"
)

// Recent keeps the newest lines of a log in memory, for support reports: a controller may run
// where nobody keeps its log.
type Recent struct {
	mu    sync.Mutex
	limit int
	text  []byte
}

// Remember makes a logger that also keeps its newest lines, of at most limit bytes.
func Remember(l *slog.Logger, limit int) (*slog.Logger, *Recent) {
	r := &Recent{limit: limit}
	return slog.New(both{l.Handler(), slog.NewTextHandler(r, &slog.HandlerOptions{Level: slog.LevelDebug - 4})}), r
}

// Write implements io.Writer for whole lines.
func (r *Recent) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.text = append(r.text, line...)
	if len(r.text) > 2*r.limit {
		r.text = slices.Clone(r.text[len(r.text)-r.limit:])
	}
	return len(line), nil
}

// Text gives the lines, oldest first. The first one may be cut off.
func (r *Recent) Text() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.text[max(0, len(r.text)-r.limit):])
}

// both hands records to two handlers; the first one says which are wanted.
type both struct{ first, second slog.Handler }

func (b both) Enabled(ctx context.Context, l slog.Level) bool { return b.first.Enabled(ctx, l) }

func (b both) Handle(ctx context.Context, r slog.Record) error {
	// Memory takes everything.
	_ = b.second.Handle(ctx, r.Clone())
	return b.first.Handle(ctx, r)
}

func (b both) WithAttrs(as []slog.Attr) slog.Handler {
	return both{b.first.WithAttrs(as), b.second.WithAttrs(as)}
}

func (b both) WithGroup(name string) slog.Handler {
	return both{b.first.WithGroup(name), b.second.WithGroup(name)}
}
