package targetfile

import (
	"context"
	"fmt"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// growMarkerPrefix is the path prefix of the files that record the size to which a target's file systems were
// grown.
const growMarkerPrefix = "/run/holdfast-grown."

// grow resizes the mounted file systems of a target to fill their volumes, once for each size.
func (p Installer) grow(ctx context.Context, f link.ServiceFile, s reactor.Service) error {
	if f.ExportedKiB == 0 {
		return nil
	}
	marker := hostio.File{
		Path: growMarkerPrefix + s.Resource,
		Data: fmt.Appendln(nil, gatewayconf.Checksum(f.Text), f.ExportedKiB),
	}
	if recorded, err := p.host.ReadFile(ctx, marker.Path); err == nil && string(recorded) == string(marker.Data) {
		return nil
	}
	for _, e := range s.Start {
		if e.Agent == nil || e.Agent.Type != "Filesystem" {
			continue
		}
		grow := hostio.Command("resize2fs", "--", e.Agent.Param("device"))
		if e.Agent.Param("fstype") == "xfs" {
			grow = hostio.Command("xfs_growfs", "--", e.Agent.Param("directory"))
		}
		if _, err := hostio.RunChecked(ctx, p.host, grow); err != nil {
			return fmt.Errorf("cannot grow the file system at %s: %w", e.Agent.Param("directory"), err)
		}
	}
	return p.host.WriteFile(ctx, marker)
}
