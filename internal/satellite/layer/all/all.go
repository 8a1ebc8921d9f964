// Package all lists the layers that a satellite can drive above its storage.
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

// Layers is the list; a new layer is one line. DRBD may run the given programs as handlers
// beside those of drbd-utils.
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

// Finishers lists what is done for a volume once its stack is up.
func Finishers() []layer.Finisher {
	return []layer.Finisher{
		filesystem.Finisher{},
		qos.Finisher{},
	}
}
