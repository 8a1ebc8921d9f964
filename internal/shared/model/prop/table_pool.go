package prop

// poolTable returns the properties that select storage pools.
func poolTable() []Property {
	const in = node | rscDefOrGroup | res | volDefOrGroup | replicaVol
	return []Property{
		{Key: "StorPoolName", Constraint: poolName(), in: in,
			Help: "Storage pool for the data"},
		{Key: "StorPoolNameDrbdMeta", in: in,
			Constraint: pattern("^|.internal|"+poolNamePattern+"$", "the name of a storage pool, or .internal"),
			Help:       "Storage pool for DRBD's metadata; if not set, the metadata is stored with the data"},
	}
}

// oversubscriptionTable returns the oversubscription limits of thin pools.
func oversubscriptionTable() []Property {
	const in = ctrl | poolDef | pool
	return []Property{
		{Key: "MaxOversubscriptionRatio", Constraint: floatUpTo(1000), Default: "20", in: in,
			Help: "Default for the free capacity and total capacity oversubscription ratios"},
		{Key: "MaxFreeCapacityOversubscriptionRatio", Constraint: floatUpTo(1000), Default: "20", in: in,
			Help: "Maximum size of a new volume in a thin pool, as a multiple of the pool's free space"},
		{Key: "MaxTotalCapacityOversubscriptionRatio", Constraint: floatUpTo(1000), Default: "20", in: in,
			Help: "Maximum total size of the volumes in a thin pool, as a multiple of the pool's capacity"},
	}
}

// throttleTable returns the I/O limits of devices.
func throttleTable() []Property {
	const in = ctrl | node | poolDef | pool | rscDefOrGroup | res | volDefOrGroup | replicaVol
	return []Property{
		{
			Key:        "sys/fs/blkio_throttle_read",
			Constraint: integer(),
			Unit:       "bytes/second",
			in:         in,
			Help:       "Read bandwidth limit of a device",
		},
		{
			Key:        "sys/fs/blkio_throttle_write",
			Constraint: integer(),
			Unit:       "bytes/second",
			in:         in,
			Help:       "Write bandwidth limit of a device",
		},
		{
			Key:        "sys/fs/blkio_throttle_read_iops",
			Constraint: integer(),
			Unit:       "operations/second",
			in:         in,
			Help:       "Read IOPS limit of a device",
		},
		{
			Key:        "sys/fs/blkio_throttle_write_iops",
			Constraint: integer(),
			Unit:       "operations/second",
			in:         in,
			Help:       "Write IOPS limit of a device",
		},
	}
}
