package shipping

import (
	"context"
	"fmt"
)

// errReadOnly is returned by all methods of ReadOnly.
var errReadOnly = fmt.Errorf("another node's volumes can only be read: %w", ErrPermanent)

// ReadOnly implements the Store methods other than Open by returning an error. Stores that read volumes from
// another node embed it.
type ReadOnly struct{}

// List implements Store.
func (ReadOnly) List(context.Context, string, func(Object) bool) error { return errReadOnly }

// Put implements Store.
func (ReadOnly) Put(context.Context, string, []byte) error { return errReadOnly }

// Delete implements Store.
func (ReadOnly) Delete(context.Context, string) error { return errReadOnly }

// CreateUpload implements Store.
func (ReadOnly) CreateUpload(context.Context, string) (string, error) { return "", errReadOnly }

// PutPart implements Store.
func (ReadOnly) PutPart(context.Context, string, string, int, []byte, [32]byte) (string, error) {
	return "", errReadOnly
}

// CompleteUpload implements Store.
func (ReadOnly) CompleteUpload(context.Context, string, string, []string) error { return errReadOnly }

// AbortUpload implements Store.
func (ReadOnly) AbortUpload(context.Context, string, string) error { return errReadOnly }

// ListUploads implements Store.
func (ReadOnly) ListUploads(context.Context, string) ([]Upload, error) { return nil, errReadOnly }

// Listener is a Store whose objects are pushed by a remote sender, each to its own TCP port.
type Listener interface {
	Store
	// Ports returns the listening ports by object key.
	Ports() map[string]int
	// Close stops listening.
	Close() error
}
