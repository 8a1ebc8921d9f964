package toolopt

var (
	yesNo = oneOf("y", "n")
	alloc = oneOf("contiguous", "cling", "cling_by_tags", "normal", "anywhere", "inherit")
	// layouts are the segment types of thick volumes.
	layouts = oneOf("linear", "striped", "mirror", "raid0", "raid0_meta", "raid1", "raid4", "raid5", "raid6", "raid10")
)

// lvLayoutOptions returns the options that control the layout of a logical volume. Options that set its name,
// size, tags or volume group are excluded.
func lvLayoutOptions() [][]option {
	return [][]option{
		taking(number(), "--stripes|-i", "--mirrors|-m"),
		taking(size(), "--stripesize|-I", "--regionsize|-R", "--chunksize|-c", "--minrecoveryrate",
			"--maxrecoveryrate"),
		taking(yesNo, "--contiguous|-C", "--errorwhenfull", "--autobackup|-A", "--setautoactivation"),
		taking(alloc, "--alloc"),
		taking(oneOf("passdown", "nopassdown", "ignore"), "--discards"),
		taking(oneOf("core", "disk", "mirrored"), "--mirrorlog"),
		taking(word(), "--readahead|-r", "--metadataprofile", "--profile"),
		taking(nil, "--nosync", "--noudevsync", "--quiet|-q", "--verbose|-v"),
	}
}

// Lvcreate returns the grammar for creating a volume.
func Lvcreate() *Grammar {
	return newGrammar("lvcreate", append(lvLayoutOptions(), taking(yesNo, "--wipesignatures|-W", "--zero|-Z"),
		taking(layouts, "--type"))...)
}

// LvcreateSnapshot returns the grammar for creating a snapshot of a thin volume.
func LvcreateSnapshot() *Grammar {
	return newGrammar("lvcreate --snapshot", append(lvLayoutOptions(), taking(oneOf("r", "rw"), "--permission|-p"))...)
}

// LvcreatePool returns the grammar for creating a thin pool on new devices.
func LvcreatePool() *Grammar {
	return newGrammar("lvcreate --type thin-pool",
		append(lvLayoutOptions(), taking(yesNo, "--zero|-Z", "--poolmetadataspare"),
			taking(size(), "--extents|-l", "--size|-L", "--poolmetadatasize"))...)
}

// Pvs returns the grammar for selecting and sorting physical volumes.
func Pvs() *Grammar { return newGrammar("pvs", taking(anyText(), "--sort|-O", "--select|-S")) }

// pvLayoutOptions returns the options for new physical volumes, which vgcreate also accepts.
func pvLayoutOptions() [][]option {
	return [][]option{
		taking(size(), "--dataalignment", "--dataalignmentoffset", "--metadatasize", "--bootloaderareasize"),
		taking(number(), "--pvmetadatacopies", "--labelsector"),
		taking(yesNo, "--metadataignore", "--zero|-Z"),
		taking(nil, "--quiet|-q", "--verbose|-v"),
	}
}

// Pvcreate returns the grammar for creating the physical volumes of a new device pool.
func Pvcreate() *Grammar { return newGrammar("pvcreate", pvLayoutOptions()...) }

// Vgcreate returns the grammar for creating the volume group of a new device pool.
func Vgcreate() *Grammar {
	return newGrammar("vgcreate", append(pvLayoutOptions(),
		taking(size(), "--physicalextentsize|-s"),
		taking(word(), "--maxlogicalvolumes|-l", "--maxphysicalvolumes|-p", "--vgmetadatacopies"),
		taking(yesNo, "--autobackup|-A", "--setautoactivation"), taking(alloc, "--alloc"))...)
}
