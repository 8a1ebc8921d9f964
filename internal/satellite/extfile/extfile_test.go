package extfile_test

import (
	"context"
	"syscall"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/extfile"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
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

// TestFileOfATargetIsReplacedOnlyAfterARevert checks a node that has no record of the file.
func TestFileOfATargetIsReplacedOnlyAfterARevert(t *testing.T) {
	sealed := gatewayconf.WithChecksumHeader("disk", "target\n")
	for name, c := range map[string]struct {
		has, want string
		targets   []string
	}{
		"reverted":    {has: sealed, want: "external"},
		"live target": {has: sealed, want: sealed, targets: []string{path}},
		"edited":      {has: sealed + "#", want: sealed + "#"},
	} {
		m := simhost.NewMachine("n1")
		m.MakeDir("/etc/app")
		m.MakeDir("/state")
		if err := m.WriteFile(t.Context(), hostio.File{Path: path, Data: []byte(c.has)}); err != nil {
			t.Fatal(err)
		}
		res, err := extfile.New(m, []string{"/etc/app"}, "/state").Install(t.Context(), link.FilesRequest{
			Files: []link.ExternalFile{{Path: path, Content: []byte("external")}}, TransferredPaths: c.targets,
		})
		if got, _ := m.ReadFile(t.Context(), path); err != nil || string(got) != c.want {
			t.Errorf("%s: the file holds %q; %+v, %v", name, got, res, err)
		}
	}
}
