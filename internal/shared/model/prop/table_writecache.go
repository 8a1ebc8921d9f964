package prop

import "github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"

// writecacheTable returns the options of the dm-writecache layer.
func writecacheTable() []Property {
	return []Property{
		{Key: "Writecache/PoolName", Constraint: poolName(), in: cacheClasses,
			Help: "Storage pool of the write cache"},
		{Key: "Writecache/Size", Constraint: cacheSize(), Unit: "KiB or %", in: cacheClasses,
			Help: "Size of the write cache"},
		{Key: "Writecache/Options/StartSector", Constraint: integer(), Default: "0", Unit: "sectors", in: cacheClasses,
			Help: "Offset of the cache on its device"},
		{Key: "Writecache/Options/HighWatermark", Constraint: integer(), Default: "50", Unit: "%", in: cacheClasses,
			Help: "Fill level at which writeback starts"},
		{Key: "Writecache/Options/LowWatermark", Constraint: integer(), Default: "45", Unit: "%", in: cacheClasses,
			Help: "Fill level at which writeback stops"},
		{Key: "Writecache/Options/WritebackJobs", Constraint: integer(), Default: "unlimited", in: cacheClasses,
			Help: "Number of blocks that are written back concurrently; a lower value improves read latency"},
		{
			Key:        "Writecache/Options/AutocommitBlocks",
			Constraint: integer(),
			Default:    "64 for pmem, 65536 for ssd",
			in:         cacheClasses,
			Help:       "Number of blocks without a flush after which the cache commits",
		},
		{
			Key:        "Writecache/Options/AutocommitTime",
			Constraint: integer(),
			Default:    "1000",
			Unit:       "milliseconds",
			in:         cacheClasses,
			Help:       "Time without a flush after which the cache commits",
		},
		{Key: "Writecache/Options/Fua", Constraint: oneOf("On", "Off"), Default: "On", in: cacheClasses,
			Help: "Whether the write cache uses forced unit access"},
		{Key: "Writecache/Options/Additional", Constraint: optionsOf(toolopt.Writecache()).asText(), in: cacheClasses,
			Help: "Additional arguments for the write cache, passed unchanged"},
	}
}
