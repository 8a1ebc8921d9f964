package dbadmin

import (
	"context"
	"io"
)

// Move implements Place.
func (f File) Move(ctx context.Context, r io.Reader, force bool) (Imported, error) {
	return move(ctx, r, force, f.put)
}

// Move implements Place.
func (s Server) Move(ctx context.Context, r io.Reader, force bool) (Imported, error) {
	return move(ctx, r, force, s.put)
}

func move(ctx context.Context, r io.Reader, force bool, put func(context.Context, document, bool) (Imported, error)) (Imported, error) {
	doc, err := parse(r)
	if err != nil {
		return Imported{}, err
	}
	doc.final = true
	return put(ctx, doc, force)
}
