package prop

// allocationTable returns the properties that control how numbers are allocated to new objects.
func allocationTable() []Property {
	return []Property{
		{Key: "TcpPortAutoRange", Constraint: portRanges(), Default: "7000-7999", in: ctrl | node,
			Help: "TCP ports that are allocated to new DRBD resources"},
		{Key: "TcpPortsBlocked", Constraint: portRanges(), in: node,
			Help: "TCP ports on the node that are never allocated to new DRBD resources"},
		{Key: "MinorNrAutoRange", Constraint: minorRange(), Default: "1000-49999", in: ctrl,
			Help: "DRBD minor numbers that are allocated to new volumes"},
		{Key: "SpecStltPortAutoRange", Constraint: portRanges(), Default: "10000-10999", in: ctrl,
			Help:     "TCP ports for special satellites, which run on the controller host",
			NoEffect: "It has no effect: special satellites run inside the controller, and need no port."},
		{Key: "SnapshotShipping/TcpPortRange", Constraint: portRanges(), Default: "12000-12999", in: ctrl,
			Help: "TCP ports on which satellites receive snapshots"},
		{Key: "PeerSlotsNewResource", Constraint: between(1, 31), Default: "7", in: ctrl | rscDefOrGroup,
			Help: "Number of peer slots in the metadata of new DRBD resources; it cannot be changed later"},
		{Key: "PeerSlots", Constraint: between(1, 31), in: res,
			Help: "Number of peer slots in the replica's metadata"},
		{Key: "BitmapBlockSizeNewResource", Default: "4", Unit: "KiB", in: rscDefOrGroup | volDefOrGroup,
			Constraint: oneOf("4", "8", "16", "32", "64", "128", "256", "512", "1024"),
			Help:       "Amount of data per bit in the DRBD bitmap of new volumes; other values than 4 need DRBD 9.3"},
		{
			Key:        "OverrideVlmId",
			Constraint: pattern(".*", "text").oneWord(),
			in:         volDefOrGroup,
			Help: "Name of the backing volume, instead of the name derived from the resource name and " +
				"volume number",
			NoEffect: "It has no effect: backing volumes are named after the resource and volume number.",
		},
	}
}
