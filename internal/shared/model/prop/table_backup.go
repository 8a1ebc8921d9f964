package prop

// backupTable has the settings of backups and their shipping.
func backupTable() []Property {
	return []Property{
		{Key: "BackupShipping/BackupTimeout", Rule: whole(), Default: "5", Unit: "seconds", in: ctrl,
			Help:       "How long listing and deleting backups may wait for the remote",
			Deprecated: "It has no effect: the timeouts for remotes are not configurable."},
		{Key: "BackupShipping/S3KeySuffix", in: ctrl,
			Help: "Text after backup names that tells clusters in one bucket apart"},
		{Key: "BackupShipping/AllowForceRestore", Rule: trueFalse(), Default: "false", in: ctrl | def,
			Help: "Whether a received backup may replace an existing resource"},
		{Key: "BackupShipping/MasterKeyForLinstor", Rule: trueFalse(), Default: "false", in: ctrl,
			Help: "Whether LINSTOR can restore backups of encrypted volumes, too; who can read them guesses the master passphrase more easily then"},
		{Key: "BackupShipping/L2LReceiveStartedTimeout", Rule: whole(), Default: "300000", Unit: "milliseconds", in: ctrl | node | def,
			Help:       "How long the receiving cluster waits for the first connection; -1 waits for ever",
			Deprecated: "It has no effect: the timeouts for shipping are not configurable."},
		{Key: "BackupShipping/L2LSkipWaitForStart", Rule: trueFalse(), Default: "false", in: ctrl | node | def,
			Help:       "Whether the call returns as soon as the snapshot is made, before it is shipped",
			Deprecated: "It has no effect: it does not change when the request returns."},
		{Key: "BackupShipping/MaxConcurrentBackupsPerNode", Rule: whole(), Default: "3", in: ctrl | node,
			Help: "How many backups a node ships at the same time; a negative number sets no limit"},
		{Key: "BackupShipping/MaxRate", Rule: whole(), Default: "0", Unit: "KiB/s", in: ctrl | node,
			Help: "How much a node sends and receives for all its backups together; 0 sets no limit"},
		{Key: "SnapshotShipping/TargetNode", in: def, Help: "The node of this cluster to which snapshots are shipped periodically"},
		{Key: "SnapshotShipping/SourceNode", in: def, Help: "The node from which snapshots are shipped periodically; without it, any active replica"},
		{Key: "SnapshotShipping/RunEvery", Rule: whole(), Unit: "minutes", in: def, Help: "How often a snapshot is shipped to the target node; 0 or less ships none"},
		{Key: "SnapshotShipping/Keep", Rule: whole(), Default: "10", in: def, Help: "How many shipped snapshots the target node keeps"},
	}
}
