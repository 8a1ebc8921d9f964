package file

import (
	"regexp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// Provider manages FILE and FILE_THIN pools.
type Provider struct{}

var _ provider.Provider = Provider{}

// New returns the file provider.
func New() Provider { return Provider{} }

// granularityKiB is the unit to which image sizes are rounded up, so that a loop device with 4 KiB sectors
// covers the entire image.
const granularityKiB = 4

// Kinds returns FILE and FILE_THIN.
func (Provider) Kinds() []provider.Kind {
	tools := []provider.Tool{{
		Name:    "losetup",
		Argv:    []string{"losetup", "--version"},
		Version: regexp.MustCompile(`(\d+\.\d+(\.\d+)?)`),
		Package: "util-linux",
	}}
	return []provider.Kind{{Kind: v1.ProviderKindFile, Tools: tools}, {Kind: v1.ProviderKindFileThin, Tools: tools}}
}

func isThin(p provider.Pool) bool { return p.Kind == v1.ProviderKindFileThin }

func roundUpKiB(sizeKiB int64) int64 {
	return (sizeKiB + granularityKiB - 1) / granularityKiB * granularityKiB
}
