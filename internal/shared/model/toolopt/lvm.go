package toolopt

var (
	yesNo = oneOf("y", "n")
	alloc = oneOf("contiguous", "cling", "cling_by_tags", "normal", "anywhere", "inherit")
	// layouts are the kinds of thick volume.
	layouts = oneOf("linear", "striped", "mirror", "raid0", "raid0_meta", "raid1", "raid4", "raid5", "raid6", "raid10")
)

// lvShape are the options by which a logical volume is laid out. What decides on its
// name, size, tags and group is not among them.
func lvShape() [][]option {
	return [][]option{
		taking(number(), "--stripes|-i", "--mirrors|-m"),
		taking(size(), "--stripesize|-I", "--regionsize|-R", "--chunksize|-c", "--minrecoveryrate", "--maxrecoveryrate"),
		taking(yesNo, "--contiguous|-C", "--errorwhenfull", "--autobackup|-A", "--setautoactivation"),
		taking(alloc, "--alloc"),
		taking(oneOf("passdown", "nopassdown", "ignore"), "--discards"),
		taking(oneOf("core", "disk", "mirrored"), "--mirrorlog"),
		taking(word(), "--readahead|-r", "--metadataprofile", "--profile"),
		taking(nil, "--nosync", "--noudevsync", "--quiet|-q", "--verbose|-v"),
	}
}

// Lvcreate are the options for a new volume.
func Lvcreate() *Grammar {
	return with("lvcreate", append(lvShape(), taking(yesNo, "--wipesignatures|-W", "--zero|-Z"), taking(layouts, "--type"))...)
}

// LvcreateSnapshot are the options for a snapshot of a thin volume.
func LvcreateSnapshot() *Grammar {
	return with("lvcreate --snapshot", append(lvShape(), taking(oneOf("r", "rw"), "--permission|-p"))...)
}

// LvcreatePool are the options for a new thin pool on new devices.
func LvcreatePool() *Grammar {
	return with("lvcreate --type thin-pool", append(lvShape(), taking(yesNo, "--zero|-Z", "--poolmetadataspare"),
		taking(size(), "--extents|-l", "--size|-L", "--poolmetadatasize"))...)
}

// Pvs are the options that select and sort physical volumes.
func Pvs() *Grammar { return with("pvs", taking(free(), "--sort|-O", "--select|-S")) }

// pvShape are the options for new physical volumes, which vgcreate takes too.
func pvShape() [][]option {
	return [][]option{
		taking(size(), "--dataalignment", "--dataalignmentoffset", "--metadatasize", "--bootloaderareasize"),
		taking(number(), "--pvmetadatacopies", "--labelsector"),
		taking(yesNo, "--metadataignore", "--zero|-Z"),
		taking(nil, "--quiet|-q", "--verbose|-v"),
	}
}

// Pvcreate are the options for physical volumes of a new device pool.
func Pvcreate() *Grammar { return with("pvcreate", pvShape()...) }

// Vgcreate are the options for the volume group of a new device pool.
func Vgcreate() *Grammar {
	return with("vgcreate", append(pvShape(),
		taking(size(), "--physicalextentsize|-s"),
		taking(word(), "--maxlogicalvolumes|-l", "--maxphysicalvolumes|-p", "--vgmetadatacopies"),
		taking(yesNo, "--autobackup|-A", "--setautoactivation"), taking(alloc, "--alloc"))...)
}
