package prop

// autoSnapshotTable has the settings of automatic snapshots.
func autoSnapshotTable() []Property {
	return []Property{
		{Key: "AutoSnapshot/RunEvery", Rule: whole(), Unit: "minutes", in: ctrl | def,
			Help: "How often a snapshot is made; 0 or less makes none"},
		{Key: "AutoSnapshot/Keep", Rule: whole(), Default: "10", in: ctrl | def,
			Help: "How many automatic snapshots are kept; 0 or less keeps all"},
		{Key: "AutoSnapshot/KeepHourly", Rule: whole(), Default: "0", Unit: "hours", in: ctrl | def,
			Help: "For how many hours one automatic snapshot an hour is kept besides"},
		{Key: "AutoSnapshot/KeepDaily", Rule: whole(), Default: "0", Unit: "days", in: ctrl | def,
			Help: "For how many days one automatic snapshot a day is kept besides"},
		{Key: "AutoSnapshot/KeepWeekly", Rule: whole(), Default: "0", Unit: "weeks", in: ctrl | def,
			Help: "For how many weeks one automatic snapshot a week is kept besides"},
		{Key: "AutoSnapshot/Prefix", Default: "autoSnap", in: ctrl | def,
			Rule: pattern(`[a-zA-Z_][a-zA-Z0-9_-]{1,42}`, "2 to 43 letters, digits, '_' or '-', the first a letter or '_'"),
			Help: "Start of the names of automatic snapshots"},
		{Key: "AutoSnapshot/NextAutoId", Rule: whole(), in: ctrl | def,
			Help: "Number of the next automatic snapshot"},
		{Key: "CopyAllSnaps", Rule: trueFalse(), in: ctrl | def,
			Help:       "Whether new replicas get the existing snapshots too",
			Deprecated: "It has no effect: snapshots stay on the nodes that took them."},
		{Key: "CopyAllSnapsOnEvacuate", Rule: trueFalse(), Default: "true", in: ctrl | node,
			Help:       "Whether snapshots move along when a node is evacuated",
			Deprecated: "It has no effect: snapshots stay on the nodes that took them."},
		{Key: "Snapshot/MaxPause", Rule: between(1, 60), Default: "10", Unit: "seconds", in: ctrl | def,
			Help: "How long writes may stand still while snapshots are taken; what takes longer fails"},
		{Key: "Snapshot/FreezeFileSystem", Rule: trueFalse(), Default: "true", in: ctrl | def,
			Help: "Whether the satellite freezes mounted ext4 and XFS file systems for snapshots; LVM and DRBD 9.3 always do"},
		{Key: "Snapshot/BalanceAfterRestore", Rule: trueFalse(), in: ctrl | def,
			Help:       "Whether a restored resource gets an extra replica, so that balancing can move it off full nodes",
			Deprecated: "It has no effect: a restore adds no extra replica."},
	}
}
