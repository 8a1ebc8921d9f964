package extfile_test

import (
	"context"
	"syscall"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/extfile"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const path = "/etc/app/app.conf"

// fullHost fails to write the external file while isFull is set.
type fullHost struct {
	hostio.Host
	isFull bool
}

func (h *fullHost) WriteFile(ctx context.Context, f hostio.File) error {
	if h.isFull && f.Path == path {
		return syscall.ENOSPC
	}
	return h.Host.WriteFile(ctx, f)
}

func TestFileIsUpdatedAfterFailedWrites(t *testing.T) {
	m := simhost.NewMachine("n1")
	m.MakeDir("/etc/app")
	m.MakeDir("/state")
	host := &fullHost{Host: m}
	installer := extfile.New(host, []string{"/etc/app"}, "/state")
	for _, step := range []struct {
		content, want string
		isFull        bool
	}{{"old", "old", false}, {"new", "old", true}, {"new", "old", true}, {"new", "new", false}} {
		host.isFull = step.isFull
		req := link.FilesRequest{Files: []link.ExternalFile{{Path: path, Content: []byte(step.content)}}}
		res, err := installer.Install(t.Context(), req)
		if got, _ := m.ReadFile(t.Context(), path); err != nil || string(got) != step.want {
			t.Fatalf("%+v: the file holds %q; %+v, %v", step, got, res, err)
		}
	}
}
