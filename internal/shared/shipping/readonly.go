package shipping

import (
	"context"
	"fmt"
)

// errReadOnly is for whatever only stores can do.
var errReadOnly = fmt.Errorf("another node's volumes can only be read: %w", ErrLasting)

// ReadOnly is the part of a Store that is not possible where volumes are read from another node.
type ReadOnly struct{}

// List implements Store.
func (ReadOnly) List(context.Context, string, func(Object) bool) error { return errReadOnly }

// Put implements Store.
func (ReadOnly) Put(context.Context, string, []byte) error { return errReadOnly }

// Delete implements Store.
func (ReadOnly) Delete(context.Context, string) error { return errReadOnly }

// Begin implements Store.
func (ReadOnly) Begin(context.Context, string) (string, error) { return "", errReadOnly }

// PutPart implements Store.
func (ReadOnly) PutPart(context.Context, string, string, int, []byte, [32]byte) (string, error) {
	return "", errReadOnly
}

// Finish implements Store.
func (ReadOnly) Finish(context.Context, string, string, []string) error { return errReadOnly }

// Abandon implements Store.
func (ReadOnly) Abandon(context.Context, string, string) error { return errReadOnly }

// Unfinished implements Store.
func (ReadOnly) Unfinished(context.Context, string) ([]Upload, error) { return nil, errReadOnly }

// Listener is a store whose objects are sent by others, each to a port of its own.
type Listener interface {
	Store
	// Ports has them by the objects' keys.
	Ports() map[string]int
	// Close ends the waiting.
	Close() error
}
