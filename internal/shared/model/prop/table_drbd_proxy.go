package prop

// drbdProxyTable returns the general options of DRBD Proxy.
func drbdProxyTable() []Property {
	const plugin = "DrbdOptions/Proxy/"
	const noMax = 1<<63 - 1
	return []Property{
		{Key: "DrbdProxy/AutoEnable", Constraint: trueFalse(), Default: "false", in: ctrl | node,
			Help: "Whether replication between different sites goes through a proxy"},
		{
			Key:        "DrbdProxy/CompressionType",
			Constraint: oneOf("zlib", "lzma", "lz4", "zstd"),
			in:         rscDefOrGroup,
			Help:       "Compression algorithm of the proxy",
		},
		{
			Key:        plugin + "memlimit",
			Constraint: drbdNumber(16777216, noMax, '1'),
			Default:    "16777216",
			Unit:       "bytes",
			in:         proxy,
			Help:       "Size of the proxy's buffer memory",
		},
		{
			Key:        plugin + "read-loops",
			Constraint: drbdNumber(0, 1<<31-1, '1'),
			Default:    "0",
			in:         proxy,
			Help:       "Number of consecutive reads from one connection",
		},
		{
			Key:        plugin + "sndbuf-size",
			Constraint: drbdNumber(0, 10485760, '1'),
			Default:    "0",
			Unit:       "bytes",
			in:         proxy,
			Help:       "Send buffer size of the proxy connection",
		},
		{
			Key:        plugin + "rcvbuf-size",
			Constraint: drbdNumber(0, 10485760, '1'),
			Default:    "0",
			Unit:       "bytes",
			in:         proxy,
			Help:       "Receive buffer size of the proxy connection",
		},
		{
			Key:        plugin + "ping-timeout",
			Constraint: drbdNumber(1, 300, '1'),
			Default:    "200",
			Unit:       "1/10 seconds",
			in:         proxy,
			Help:       "Timeout for the peer proxy's ping response",
		},
	}
}

// drbdProxyCompressionTable returns the compression levels of DRBD Proxy.
func drbdProxyCompressionTable() []Property {
	const compression = "DrbdOptions/ProxyCompression/"
	return []Property{
		{Key: compression + "level", Constraint: between(1, 22), Default: "3", in: proxyZstd,
			Help: "zstd compression level"},
		{Key: compression + "level", Constraint: between(1, 9), Default: "2", in: proxyZlib,
			Help: "zlib compression level"},
		{Key: compression + "level", Constraint: between(1, 9), Default: "4", in: proxyLZMA,
			Help: "LZMA compression level"},
	}
}

// drbdProxyLZMATable returns the tuning options for DRBD Proxy's LZMA compression.
func drbdProxyLZMATable() []Property {
	const compression = "DrbdOptions/ProxyCompression/"
	return []Property{
		{
			Key:        compression + "dict-size",
			Constraint: between(4096, 1610612736),
			Default:    "32768",
			Unit:       "bytes",
			in:         proxyLZMA,
			Help:       "LZMA dictionary size",
		},
		{Key: compression + "lc", Constraint: between(0, 4), Default: "3", in: proxyLZMA,
			Help: "LZMA literal context bits"},
		{Key: compression + "lp", Constraint: between(0, 4), Default: "0", in: proxyLZMA,
			Help: "LZMA literal position bits"},
		{Key: compression + "pb", Constraint: between(0, 4), Default: "2", in: proxyLZMA, Help: "LZMA position bits"},
		{
			Key:        compression + "nice-len",
			Constraint: between(0, 273),
			Default:    "273",
			in:         proxyLZMA,
			Help:       "Match length at which LZMA stops searching for a longer match",
		},
		{
			Key:        compression + "mf",
			Constraint: oneOf("hc4", "hc3", "bt2", "bt3", "bt4"),
			Default:    "hc3",
			in:         proxyLZMA,
			Help:       "LZMA match finder",
		},
		{
			Key:        compression + "mode",
			Constraint: oneOf("fast", "normal"),
			Default:    "fast",
			in:         proxyLZMA,
			Help:       "LZMA compression mode",
		},
		{
			Key:        compression + "depth",
			Constraint: between(0, 1000),
			Default:    "0",
			in:         proxyLZMA,
			Help:       "Search depth of the LZMA match finder",
		},
		{
			Key:        compression + "contexts",
			Constraint: between(1, 253),
			Default:    "thread count",
			in:         proxyLZMA,
			Help:       "Number of concurrent LZMA contexts",
		},
		{
			Key:        compression + "fallback-to-zlib",
			Constraint: oneOf("off", "on"),
			Default:    "off",
			in:         proxyLZMA,
			Help:       "Whether zlib is used when no LZMA context is free",
		},
		{
			Key:        compression + "numa-threshold",
			Constraint: between(0, 253),
			Default:    "0",
			in:         proxyLZMA,
			Help:       "Number of contexts at which work is kept on one NUMA node",
		},
	}
}
