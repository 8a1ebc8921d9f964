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
			NoEffect:   "It has no effect: copies do not use dd, and skip unallocated blocks.",
		},
		{Key: KeyBalanceAfterClone, Constraint: trueFalse(), in: ctrl | rscDefOrGroup,
			Help: "Whether balancing moves one replica of a clone to an emptier pool"},
	}
}
