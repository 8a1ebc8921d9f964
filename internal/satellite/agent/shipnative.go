package agent

import (
	"context"
	"io"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// native is a snapshot in the stream format of its storage; nil where its blocks have to be read.
func (w *shipWork) native(ctx context.Context, now, base readable) (*shipping.Native, error) {
	sender, able := now.keeper.(provider.Sender)
	if !able || w.a.cfg.Disks == nil {
		return nil, nil
	}
	cmd, bytes, err := sender.SendCommand(ctx, w.a.cfg.Host, now.pool, now.have, base.have)
	if err != nil || cmd == nil {
		return nil, err
	}
	return &shipping.Native{Bytes: bytes, Open: func(ctx context.Context) (io.ReadCloser, error) { return w.a.cfg.Disks.OpenOutput(ctx, *cmd) }}, nil
}

// nativeKiB is how much data a restore of a snapshot with a native stream writes.
func (w *shipWork) nativeKiB(ctx context.Context, snap readable) (int64, error) {
	full, err := w.native(ctx, snap, readable{})
	if err != nil {
		return 0, err
	}
	return min(full.Bytes/1024, snap.have.SizeKiB), nil
}
