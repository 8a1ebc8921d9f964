package luks

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// unreadableHost answers every command as blkid does for a device that it cannot read.
type unreadableHost struct{ hostio.Host }

func (unreadableHost) Run(context.Context, hostio.Cmd) (hostio.Result, error) {
	return hostio.Result{ExitCode: 2, Stderr: []byte("blkid: error: /dev/vg/web_00000: Input/output error\n")}, nil
}

func TestUnreadableDeviceIsNotBlank(t *testing.T) {
	if h, err := readHeader(t.Context(), unreadableHost{}, "/dev/vg/web_00000"); err == nil {
		t.Errorf("got header %+v, want an error", h)
	}
}
