package prop

// cloneTable returns the settings for clones.
func cloneTable() []Property {
	return []Property{
		{Key: "UseZFSClone", Constraint: trueFalse(), Default: "false", in: ctrl | rscDefOrGroup,
			Help:     "Whether clones on ZFS share blocks with their origin instead of being full copies",
			NoEffect: "It has no effect: clones on ZFS always share blocks with their origin."},
		{
			Key:        "Clone/DdBlocksize",
			Constraint: pattern(`[1-9][0-9]*(k|K|M|G)?`, "a size such as 64k or 1M"),
			Default:    "64k",
			in:         ctrl | poolDef | rscDefOrGroup,
			Help:       "Block size when a volume is copied with dd",
			NoEffect:   "It has no effect: the block size for copying is not configurable.",
		},
		{Key: "Clone/BalanceAfterClone", Constraint: trueFalse(), in: ctrl | rscDefOrGroup,
			Help:     "Whether a clone gets an extra replica, so that balancing can move it off full nodes",
			NoEffect: "It has no effect: use --target-nodes to place a clone."},
	}
}
