package logging

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync"
)

// journalHandler is a handler that prefixes text lines with their sd-daemon(3) priority. It omits the time and
// level, because the journal records both.
type journalHandler struct {
	out  *journalOut
	text slog.Handler
}

// journalOut is shared by all handlers derived with WithAttrs and WithGroup.
type journalOut struct {
	mu  sync.Mutex
	w   io.Writer
	buf bytes.Buffer
}

func newJournalHandler(w io.Writer, opts *slog.HandlerOptions) *journalHandler {
	out := &journalOut{w: w}
	o := *opts
	o.ReplaceAttr = func(groups []string, a slog.Attr) slog.Attr {
		if len(groups) == 0 && (a.Key == slog.TimeKey || a.Key == slog.LevelKey) {
			return slog.Attr{}
		}
		return a
	}
	return &journalHandler{out: out, text: slog.NewTextHandler(&out.buf, &o)}
}

// Enabled implements slog.Handler.
func (j *journalHandler) Enabled(ctx context.Context, l slog.Level) bool {
	return j.text.Enabled(ctx, l)
}

// WithAttrs implements slog.Handler.
func (j *journalHandler) WithAttrs(as []slog.Attr) slog.Handler {
	return &journalHandler{out: j.out, text: j.text.WithAttrs(as)}
}

// WithGroup implements slog.Handler.
func (j *journalHandler) WithGroup(name string) slog.Handler {
	return &journalHandler{out: j.out, text: j.text.WithGroup(name)}
}

// Handle implements slog.Handler. Each record is a single write, so lines never interleave.
func (j *journalHandler) Handle(ctx context.Context, r slog.Record) error {
	j.out.mu.Lock()
	defer j.out.mu.Unlock()
	j.out.buf.Reset()
	j.out.buf.WriteString(priority(r.Level))
	if err := j.text.Handle(ctx, r); err != nil {
		return err
	}
	_, err := j.out.w.Write(j.out.buf.Bytes())
	return err
}

func priority(l slog.Level) string {
	switch {
	case l >= slog.LevelError:
		return "<3>"
	case l >= slog.LevelWarn:
		return "<4>"
	case l >= slog.LevelInfo:
		return "<6>"
	}
	return "<7>"
}
