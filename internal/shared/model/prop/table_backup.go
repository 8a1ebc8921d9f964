package prop

// Keys of the settings that prove and monitor backups.
const (
	KeyBackupDigest = "Holdfast/Backup/ContentDigest"
	// KeyLinstorSenders is a list of networks in CIDR notation, separated by commas.
	KeyLinstorSenders = "Holdfast/Backup/LinstorSenders"
	KeyBackupRPO      = "Holdfast/Backup/RPOMinutes"
	KeyHookTimeout    = "Holdfast/Snapshot/HookTimeout"
)

func backupAssuranceTable() []Property {
	return []Property{
		{Key: KeyLinstorSenders, Constraint: networks(), in: ctrl,
			Help: "Networks of the LINSTOR nodes that may ship snapshots to this cluster; without it, none may"},
		{Key: KeyBackupDigest, Constraint: trueFalse(), Default: "true", in: ctrl | rscDefOrGroup,
			Help: "Whether a backup records a digest, for which a full one reads its entire snapshot, and a restore " +
				"compares it"},
		{Key: KeyBackupRPO, Constraint: between(0, 10*365*24*60), Default: "0", Unit: "minutes",
			in:   ctrl | rscDefOrGroup,
			Help: "Age of the newest intact backup at which an alert is raised; 0 disables the alert"},
		{Key: KeyHookTimeout, Constraint: between(1, 600), Default: "30", Unit: "seconds", in: ctrl | rscDefOrGroup,
			Help: "Maximum run time of a snapshot hook; a snapshot whose hook takes longer fails"},
	}
}

// backupTable returns the settings for backups and snapshot shipping.
func backupTable() []Property {
	return []Property{
		{Key: "BackupShipping/BackupTimeout", Constraint: integer(), Default: "5", Unit: "seconds", in: ctrl,
			Help:     "Timeout for listing and deleting backups on a remote",
			NoEffect: "It has no effect: a listing may take four minutes, and a slow remote delays nothing else."},
		{Key: "BackupShipping/S3KeySuffix", in: ctrl,
			Help: "Suffix of backup names that distinguishes clusters sharing a bucket"},
		{Key: "BackupShipping/AllowForceRestore", Constraint: trueFalse(), Default: "false", in: ctrl | rscDefOrGroup,
			Help: "Whether a received backup may replace an existing resource"},
		{
			Key:        "BackupShipping/MasterKeyForLinstor",
			Constraint: trueFalse(),
			Default:    "false",
			in:         ctrl,
			Help: "Whether LINSTOR can also restore backups of encrypted volumes; " +
				"this makes it easier for anyone who can read the backups to guess the master passphrase",
		},
		{
			Key:        "BackupShipping/L2LReceiveStartedTimeout",
			Constraint: integer(),
			Default:    "300000",
			Unit:       "milliseconds",
			in:         ctrl | node | rscDefOrGroup,
			Help:       "How long the receiving cluster waits for the first connection; -1 waits forever",
			NoEffect:   "It has no effect: the receiving node connects to the sender, so it has nothing to wait for.",
		},
		{
			Key:        "BackupShipping/L2LSkipWaitForStart",
			Constraint: trueFalse(),
			Default:    "false",
			in:         ctrl | node | rscDefOrGroup,
			Help:       "Whether the request returns as soon as the snapshot is taken, before it is shipped",
			NoEffect:   "It has no effect: the request always returns once the snapshot is taken.",
		},
		{Key: "BackupShipping/MaxConcurrentBackupsPerNode", Constraint: integer(), Default: "3", in: ctrl | node,
			Help: "Maximum number of backups that a node ships concurrently; a negative number means no limit"},
		{Key: "Clone/MaxRate", Constraint: between(0, 1<<31-1), Default: "0", Unit: "KiB/s", in: ctrl | rscDefOrGroup,
			Help: "Rate limit for each volume that a clone or a restore has to copy; 0 means no limit"},
		{Key: "BackupShipping/MaxRate", Constraint: integer(), Default: "0", Unit: "KiB/s", in: ctrl | node,
			Help: "Combined bandwidth limit for all backups that a node sends and receives; 0 means no limit"},
		{
			Key:  "SnapshotShipping/TargetNode",
			in:   rscDefOrGroup,
			Help: "The node of this cluster to which snapshots are shipped periodically",
		},
		{
			Key:  "SnapshotShipping/SourceNode",
			in:   rscDefOrGroup,
			Help: "The node from which snapshots are shipped periodically; any active replica if not set",
		},
		{
			Key:        "SnapshotShipping/RunEvery",
			Constraint: integer(),
			Unit:       "minutes",
			in:         rscDefOrGroup,
			Help:       "Interval at which snapshots are shipped to the target node; 0 or less disables shipping",
		},
		{
			Key:        "SnapshotShipping/Keep",
			Constraint: integer(),
			Default:    "10",
			in:         rscDefOrGroup,
			Help:       "Number of shipped snapshots that the target node keeps",
		},
	}
}
