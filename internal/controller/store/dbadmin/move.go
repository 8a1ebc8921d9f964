package dbadmin

import (
	"context"
	"io"
)

// Move implements Database.
func (f File) Move(ctx context.Context, r io.Reader, force bool) (ImportResult, error) {
	return move(ctx, r, force, f.importDocument)
}

// Move implements Database.
func (s Server) Move(ctx context.Context, r io.Reader, force bool) (ImportResult, error) {
	return move(ctx, r, force, s.importDocument)
}

func move(
	ctx context.Context, r io.Reader, force bool, put func(context.Context, document, bool) (ImportResult, error),
) (ImportResult, error) {
	doc, err := parse(r)
	if err != nil {
		return ImportResult{}, err
	}
	doc.isCurrent = true
	return put(ctx, doc, force)
}
