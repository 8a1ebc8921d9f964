// Package all lists the layers and finishers that a satellite can use on top of its storage.
package all

import (
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/bcache"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/cache"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/filesystem"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/luks"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/nvme"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/qos"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/writecache"
)

// Layers returns all layers. To register a new layer, add it here. handlers lists the binaries that DRBD may
// run as handlers in addition to those of drbd-utils.
func Layers(handlers ...string) []layer.Layer {
	return []layer.Layer{
		drbd.New(handlers...),
		writecache.New(),
		nvme.New(),
		cache.New(),
		bcache.New(),
		luks.New(),
	}
}

// Finishers returns the finishers that run for a volume once its layer stack is up.
func Finishers() []layer.Finisher {
	return []layer.Finisher{
		filesystem.Finisher{},
		qos.Finisher{},
	}
}
