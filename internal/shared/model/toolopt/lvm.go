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
		optionsTaking(number(), "--stripes|-i", "--mirrors|-m"),
		optionsTaking(size(), "--stripesize|-I", "--regionsize|-R", "--chunksize|-c", "--minrecoveryrate",
			"--maxrecoveryrate"),
		optionsTaking(yesNo, "--contiguous|-C", "--errorwhenfull", "--autobackup|-A", "--setautoactivation"),
		optionsTaking(alloc, "--alloc"),
		optionsTaking(oneOf("passdown", "nopassdown", "ignore"), "--discards"),
		optionsTaking(oneOf("core", "disk", "mirrored"), "--mirrorlog"),
		optionsTaking(word(), "--readahead|-r", "--metadataprofile", "--profile"),
		optionsTaking(nil, "--nosync", "--noudevsync", "--quiet|-q", "--verbose|-v"),
	}
}

// Lvcreate returns the grammar for creating a volume.
func Lvcreate() *Grammar {
	return newGrammar("lvcreate", append(lvLayoutOptions(), optionsTaking(yesNo, "--wipesignatures|-W", "--zero|-Z"),
		optionsTaking(layouts, "--type"))...)
}

// LvcreateSnapshot returns the grammar for creating a snapshot of a thin volume.
func LvcreateSnapshot() *Grammar {
	return newGrammar("lvcreate --snapshot", append(lvLayoutOptions(),
		optionsTaking(oneOf("r", "rw"), "--permission|-p"), optionsTaking(nil, "--ignoreactivationskip|-K"))...)
}

// LvcreatePool returns the grammar for creating a thin pool on new devices.
func LvcreatePool() *Grammar {
	return newGrammar("lvcreate --type thin-pool",
		append(lvLayoutOptions(), optionsTaking(yesNo, "--zero|-Z", "--poolmetadataspare"),
			optionsTaking(size(), "--extents|-l", "--size|-L", "--poolmetadatasize"))...)
}

// Pvs returns the grammar for selecting and sorting physical volumes.
func Pvs() *Grammar { return newGrammar("pvs", optionsTaking(anyText(), "--sort|-O", "--select|-S")) }

// pvLayoutOptions returns the options for new physical volumes, which vgcreate also accepts.
func pvLayoutOptions() [][]option {
	return [][]option{
		optionsTaking(size(), "--dataalignment", "--dataalignmentoffset", "--metadatasize", "--bootloaderareasize"),
		optionsTaking(number(), "--pvmetadatacopies", "--labelsector"),
		optionsTaking(yesNo, "--metadataignore", "--zero|-Z"),
		optionsTaking(nil, "--quiet|-q", "--verbose|-v"),
	}
}

// Pvcreate returns the grammar for creating the physical volumes of a new device pool.
func Pvcreate() *Grammar { return newGrammar("pvcreate", pvLayoutOptions()...) }

// Vgcreate returns the grammar for creating the volume group of a new device pool.
func Vgcreate() *Grammar {
	return newGrammar("vgcreate", append(pvLayoutOptions(),
		optionsTaking(size(), "--physicalextentsize|-s"),
		optionsTaking(word(), "--maxlogicalvolumes|-l", "--maxphysicalvolumes|-p", "--vgmetadatacopies"),
		optionsTaking(yesNo, "--autobackup|-A", "--setautoactivation"), optionsTaking(alloc, "--alloc"))...)
}
