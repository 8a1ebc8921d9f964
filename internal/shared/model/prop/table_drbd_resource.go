package prop

// drbdResourceTable returns DRBD's resource-level options.
func drbdResourceTable() []Property {
	const ns, in = "DrbdOptions/Resource/", ctrl | node | rscDefOrGroup | res
	return []Property{
		{Key: ns + "auto-promote", Constraint: yesNo(), Default: "yes", in: in,
			Help: "Whether opening a device for writing promotes the node to Primary"},
		{Key: ns + "auto-promote-timeout", Constraint: drbdNumber(0, 600, '1'), Default: "20", Unit: "1/10 seconds",
			in:   in,
			Help: "How long opening a device waits for the node to become promotable"},
		{Key: ns + "cpu-mask", in: in,
			Help: "CPU affinity mask of DRBD's threads, in hexadecimal"},
		{Key: ns + "drbd8-api-compatibility", Constraint: yesNo(), Default: "no", in: in,
			Help: "Whether status is reported in the format of DRBD 8"},
		{Key: ns + "max-io-depth", Constraint: drbdNumber(4, 4294967295, '1'), Default: "8000", in: in,
			Help: "Maximum number of requests in flight"},
		{Key: ns + "on-no-data-accessible", Constraint: oneOf("io-error", "suspend-io"), in: in,
			Help: "Policy for I/O if no replica with the data is reachable"},
		{Key: ns + "on-no-quorum", Constraint: oneOf("io-error", "suspend-io"), in: in,
			Help: "Policy for I/O without quorum"},
		{Key: ns + "on-suspended-primary-outdated", Constraint: oneOf("disconnect", "force-secondary"), in: in,
			Help: "What a suspended Primary does when it learns that its data is outdated"},
		{Key: ns + "peer-ack-delay", Constraint: drbdNumber(1, 10000, '1'), Default: "100", Unit: "milliseconds",
			in:   in,
			Help: "Idle time after which peer acknowledgments are sent"},
		{Key: ns + "peer-ack-window", Constraint: drbdNumber(2048, 204800, 's'), Default: "4096", Unit: "bytes", in: in,
			Help: "Amount of written data after which peer acknowledgments are sent"},
		{Key: ns + "quorum", Constraint: numberOr(1, 32, "off", "majority", "all"), in: in,
			Help: "Number of connected nodes required for quorum"},
		{Key: ns + "quorum-minimum-redundancy", Constraint: numberOr(1, 32, "off", "majority", "all"), in: in,
			Help: "Number of connected UpToDate disks required for quorum"},
		{Key: ns + "twopc-retry-timeout", Constraint: drbdNumber(1, 50, '1'), Default: "1", Unit: "1/10 seconds",
			in:   in,
			Help: "Maximum delay before a cluster-wide state change is retried"},
		{Key: ns + "twopc-timeout", Constraint: drbdNumber(50, 600, '1'), Default: "300", Unit: "1/10 seconds", in: in,
			Help: "Timeout of a cluster-wide state change"},
	}
}
