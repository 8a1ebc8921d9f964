package prop

// drbdPeerDeviceTable returns DRBD's options for one volume on one connection.
func drbdPeerDeviceTable() []Property {
	const ns, in = "DrbdOptions/PeerDevice/", ctrl | rscDefOrGroup | conn
	return []Property{
		{Key: ns + "bitmap", Constraint: yesNo(), Default: "yes", in: in | volDefOrGroup | replicaVol,
			Help: "Whether a bitmap tracks the changes that the peer misses"},
		{Key: ns + "c-delay-target", Constraint: drbdNumber(1, 100, '1'), Default: "10", Unit: "1/10 seconds", in: in,
			Help: "Target delay of the resync controller if c-fill-target is 0"},
		{Key: ns + "c-fill-target", Constraint: drbdNumber(0, 1048576, 's'), Default: "100", Unit: "bytes", in: in,
			Help: "Target amount of in-flight resync data; 0 uses c-delay-target instead"},
		{Key: ns + "c-max-rate", Constraint: drbdNumber(0, 4194304, 'k'), Default: "102400", Unit: "bytes/second",
			in:   in,
			Help: "Maximum resync rate"},
		{Key: ns + "c-min-rate", Constraint: drbdNumber(0, 4194304, 'k'), Default: "250", Unit: "bytes/second", in: in,
			Help: "Minimum resync rate under application I/O; 0 disables throttling"},
		{Key: ns + "c-plan-ahead", Constraint: drbdNumber(0, 300, '1'), Default: "20", Unit: "1/10 seconds", in: in,
			Help: "How far the resync controller plans ahead; 0 uses a fixed rate"},
		{Key: ns + "peer-tiebreaker", Constraint: yesNo(), Default: "yes", in: in,
			Help: "Whether the peer counts as a tiebreaker for quorum"},
		{Key: ns + "resync-rate", Constraint: drbdNumber(1, 8388608, 'k'), Default: "250", Unit: "bytes/second", in: in,
			Help: "Initial resync rate, or the fixed rate if c-plan-ahead is 0"},
		{Key: ns + "resync-without-replication", Constraint: yesNo(), Default: "no", in: in,
			Help: "Whether a disk gets no new writes during most of its resync; with DRBD 9.3.3, it can miss some"},
	}
}
