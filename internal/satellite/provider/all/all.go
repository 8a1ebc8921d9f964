// Package all lists the storage providers. To add a provider, create its package and add it to Providers.
package all

import (
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/diskless"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/ebs"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/file"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/lvm"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/spdk"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/zfs"
)

// Providers returns all providers that a satellite can use.
func Providers() []provider.Provider {
	return []provider.Provider{diskless.New(), file.New(), lvm.New(), zfs.New(), spdk.New(), ebs.New()}
}
