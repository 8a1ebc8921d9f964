package prop

// cacheClasses is the set of classes on which caches are configured.
const cacheClasses = ctrl | node | rscDefOrGroup | volDefOrGroup

// cacheTable returns the options of the dm-cache layer.
func cacheTable() []Property {
	return []Property{
		{
			Key:        "Cache/OpMode",
			Constraint: oneOf("writeback", "writethrough", "passthrough"),
			Default:    "writethrough",
			in:         cacheClasses,
			Help:       "Operating mode, which determines when writes reach the slow device; applies at activation",
		},
		{Key: "Cache/MetaPool", Constraint: poolName(), in: cacheClasses,
			Help: "Storage pool of the cache metadata; the cache's own pool if not set"},
		{Key: "Cache/Metasize", Constraint: cacheSize(), Default: "12288", Unit: "KiB or %", in: cacheClasses,
			Help: "Size of the cache metadata"},
		{Key: "Cache/CachePool", Constraint: poolName(), in: cacheClasses,
			Help: "Storage pool of the cache"},
		{Key: "Cache/Cachesize", Constraint: cacheSize(), Default: "5%", Unit: "KiB or %", in: cacheClasses,
			Help: "Size of the cache"},
		{Key: "Cache/Blocksize", Constraint: integer(), Default: "4096", in: cacheClasses,
			Help: "Cache block size"},
		{Key: "Cache/Policy", Constraint: oneOf("mq", "smq", "cleaner"), Default: "smq", in: cacheClasses,
			Help: "Cache replacement policy"},
		{Key: "Cache/FlushTimeout", Constraint: integer(), Default: "180000", Unit: "milliseconds", in: cacheClasses,
			Help:     "How long a suspend waits for the cache to be written back",
			NoEffect: "It has no effect: Snapshot/MaxPause limits the pause for a snapshot, including the write-back."},
		{Key: "UpdateCacheInterval", Constraint: integer(), Default: "180", Unit: "seconds", in: ctrl,
			Help:     "Interval at which the free space of all pools is refreshed",
			NoEffect: "It has no effect: satellites report the free space of their pools."},
	}
}

// bcacheTable returns the options of the bcache layer.
func bcacheTable() []Property {
	return []Property{
		{Key: "BCache/PoolName", Constraint: poolName(), in: cacheClasses,
			Help: "Storage pool of the cache"},
		{Key: "BCache/Size", Constraint: cacheSize(), Default: "5%", Unit: "KiB or %", in: cacheClasses,
			Help: "Size of the cache, at least 524288 KiB"},
		{Key: "BCache/Blocksize", Constraint: integer(), Unit: "bytes", in: cacheClasses,
			Help: "bcache block size"},
		{Key: "BCache/Bucketsize", Constraint: integer(), Unit: "bytes", in: cacheClasses,
			Help: "bcache bucket size"},
		{Key: "BCache/DataOffset", Constraint: integer(), Unit: "sectors", in: cacheClasses,
			Help: "Offset of the data on the backing device"},
		{Key: "BCache/Writeback", Constraint: trueFalse(), in: cacheClasses,
			Help: "Whether writes complete as soon as they are in the cache"},
		{Key: "BCache/Discard", Constraint: trueFalse(), in: cacheClasses,
			Help: "Whether freed parts of the cache device are discarded"},
		{Key: "BCache/CacheReplacementPolicy", Constraint: oneOf("lru", "fifo"), Default: "lru", in: cacheClasses,
			Help: "bcache replacement policy"},
	}
}
