package transfer

import (
	"context"
	"io"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// nativeStream returns a snapshot as a stream in its storage's native format, or nil if its blocks must be
// read instead.
func (t *transfer) nativeStream(ctx context.Context, snap, base sourceSnapshot) (*shipping.NativeStream, error) {
	sender, ok := snap.Shipper.(provider.Sender)
	if !ok || t.m.cfg.Disks == nil {
		return nil, nil
	}
	cmd, bytes, err := sender.SendCommand(ctx, t.m.cfg.Host, snap.Pool, snap.Observed, base.Observed)
	if err != nil || cmd == nil {
		return nil, err
	}
	return &shipping.NativeStream{
		Bytes: bytes,
		Open:  func(ctx context.Context) (io.ReadCloser, error) { return t.m.cfg.Disks.OpenOutput(ctx, *cmd) },
	}, nil
}

// nativeKiB returns the amount of data that restoring a snapshot from a native stream writes.
func (t *transfer) nativeKiB(ctx context.Context, snap sourceSnapshot) (int64, error) {
	full, err := t.nativeStream(ctx, snap, sourceSnapshot{})
	if err != nil {
		return 0, err
	}
	return min(full.Bytes/1024, snap.Observed.SizeKiB), nil
}
