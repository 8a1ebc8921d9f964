package prop

// Keys of the properties that place snapshots and what is restored from them.
const (
	KeyCopyAllSnapshots    = "CopyAllSnaps"
	KeyEvacuateSnapshots   = "CopyAllSnapsOnEvacuate"
	KeyBalanceAfterRestore = "Snapshot/BalanceAfterRestore"
	KeyBalanceAfterClone   = "Clone/BalanceAfterClone"
)

// autoSnapshotTable returns the settings for automatic snapshots.
func autoSnapshotTable() []Property {
	return []Property{
		{Key: "AutoSnapshot/RunEvery", Constraint: integer(), Unit: "minutes", in: ctrl | rscDefOrGroup,
			Help: "Interval between automatic snapshots; 0 or less disables them"},
		{Key: "AutoSnapshot/Keep", Constraint: integer(), Default: "10", in: ctrl | rscDefOrGroup,
			Help: "Number of automatic snapshots to keep; 0 or less keeps all"},
		{Key: "AutoSnapshot/KeepHourly", Constraint: integer(), Default: "0", Unit: "hours", in: ctrl | rscDefOrGroup,
			Help: "Number of hours for which one automatic snapshot per hour is additionally kept"},
		{Key: "AutoSnapshot/KeepDaily", Constraint: integer(), Default: "0", Unit: "days", in: ctrl | rscDefOrGroup,
			Help: "Number of days for which one automatic snapshot per day is additionally kept"},
		{Key: "AutoSnapshot/KeepWeekly", Constraint: integer(), Default: "0", Unit: "weeks", in: ctrl | rscDefOrGroup,
			Help: "Number of weeks for which one automatic snapshot per week is additionally kept"},
		{
			Key:     "AutoSnapshot/Prefix",
			Default: "autoSnap",
			in:      ctrl | rscDefOrGroup,
			Constraint: pattern(`[a-zA-Z_][a-zA-Z0-9_-]{1,42}`,
				"2 to 43 letters, digits, '_' or '-', starting with a letter or '_'"),
			Help: "Name prefix of automatic snapshots",
		},
		{Key: "AutoSnapshot/NextAutoId", Constraint: integer(), in: ctrl | rscDefOrGroup,
			Help: "Number of the next automatic snapshot"},
		{Key: KeyCopyAllSnapshots, Constraint: trueFalse(), in: ctrl | rscDefOrGroup,
			Help: "Whether existing snapshots are copied to new replicas"},
		{Key: KeyEvacuateSnapshots, Constraint: trueFalse(), Default: "true", in: ctrl | node,
			Help: "Whether snapshots are moved when a node is evacuated"},
		{
			Key:        "Snapshot/MaxPause",
			Constraint: between(1, 60),
			Default:    "10",
			Unit:       "seconds",
			in:         ctrl | rscDefOrGroup,
			Help: "Maximum time for which writes are suspended while a snapshot is taken; " +
				"a snapshot that takes longer fails",
		},
		{
			Key:        "Snapshot/FreezeFileSystem",
			Constraint: trueFalse(),
			Default:    "true",
			in:         ctrl | rscDefOrGroup,
			Help: "Whether the satellite freezes mounted ext4 and XFS file systems for snapshots; " +
				"LVM and DRBD 9.3 freeze them regardless of this setting",
		},
		{
			Key:        KeyBalanceAfterRestore,
			Constraint: trueFalse(),
			in:         ctrl | rscDefOrGroup,
			Help:       "Whether balancing moves one replica of a restored resource to an emptier pool",
		},
	}
}
