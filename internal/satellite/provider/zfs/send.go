package zfs

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ provider.Sender = (*Provider)(nil)

// SendCommand returns "zfs send" without feature options, so that every version of ZFS can receive the
// stream.
func (*Provider) SendCommand(
	ctx context.Context, h hostio.Host, pool provider.Pool, snap, base *provider.ObservedDevice,
) (*hostio.Cmd, int64, error) {
	args := []string{pool.Backing + "/" + snap.Name}
	if base != nil {
		if volume, _, _ := strings.Cut(snap.Name, "@"); !strings.HasPrefix(base.Name, volume+"@") {
			return nil, 0, nil
		}
		args = slices.Insert(args, 0, "-i", pool.Backing+"/"+base.Name)
	}
	dry := hostio.Command(slices.Concat([]string{"zfs", "send", "-n", "-P"}, args)...)
	r, err := h.Run(ctx, dry)
	if err == nil && r.ExitCode != 0 {
		err = &hostio.ExitError{Cmd: dry, Result: r}
	}
	if err != nil {
		return nil, 0, fmt.Errorf("cannot estimate the stream size of snapshot %s: %w", snap.Name, err)
	}
	_, size, _ := strings.Cut(string(r.Stdout), "\nsize\t")
	bytes := parseNumber(strings.TrimSpace(size))
	if bytes < 0 {
		bytes = snap.SizeKiB << 10
	}
	send := hostio.Command(slices.Concat([]string{"zfs", "send"}, args)...)
	return &send, bytes, nil
}
