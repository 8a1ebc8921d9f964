package v1

// VolumeHealth is the state of a resource's data in one word. It is a Holdfast extension.
type VolumeHealth string

// Values of VolumeHealth.
const (
	// VolumeHealthy means that all desired replicas are up to date and connected.
	VolumeHealthy VolumeHealth = "healthy"
	// VolumeCreating means that the first replicas are being created.
	VolumeCreating VolumeHealth = "creating"
	// VolumeSyncing means that the data is usable while replicas are being created or resynchronized.
	VolumeSyncing VolumeHealth = "syncing"
	// VolumePending means that some nodes have not reported yet. No problem is known.
	VolumePending VolumeHealth = "pending"
	// VolumeDegraded means that the data is usable, but a replica is missing, disconnected or in doubt.
	VolumeDegraded VolumeHealth = "degraded"
	// VolumeUnreplicated means that several nodes have a disk, each with different data.
	VolumeUnreplicated VolumeHealth = "unreplicated"
	// VolumeDisconnected means that nodes have stopped replicating to each other, as after a split brain.
	VolumeDisconnected VolumeHealth = "disconnected"
	// VolumeSuspended means that I/O is suspended, stalled or failing on a node.
	VolumeSuspended VolumeHealth = "suspended"
	// VolumeUnavailable means that no replica is usable.
	VolumeUnavailable VolumeHealth = "unavailable"
	// VolumeUnknown means that the satellites that could report the state are offline.
	VolumeUnknown VolumeHealth = "unknown"
	// VolumeEmpty means that there is no active diskful replica.
	VolumeEmpty VolumeHealth = "empty"
	// VolumeDeleting means that the nodes are deleting the replicas.
	VolumeDeleting VolumeHealth = "deleting"
)

// VolumeSummary describes a resource definition with its replicas, its health and its backups. It is a Holdfast
// extension.
type VolumeSummary struct {
	Name string `json:"name"`
	// UUID is that of the resource definition.
	UUID          string `json:"uuid"`
	ResourceGroup string `json:"resource_group"`
	// SizeKiB is the total size of the volume definitions.
	SizeKiB int64 `json:"size_kib"`
	// Resizing is set while DRBD is growing the devices to that size.
	Resizing bool `json:"resizing,omitempty"`
	// UsedKiB is the space that the largest replica occupies in its storage pools. It is absent if it is unknown.
	UsedKiB *int64       `json:"used_kib,omitempty"`
	Health  VolumeHealth `json:"health"`
	// DesiredReplicas is the number of diskful replicas that there should be, and UsableReplicas the number that are
	// usable now.
	DesiredReplicas int `json:"desired_replicas"`
	UsableReplicas  int `json:"usable_replicas"`
	// Replicas includes diskless replicas and tiebreakers.
	Replicas []ReplicaSummary `json:"replicas"`
	// Encrypted is set if there are disks, and all of them have a LUKS layer.
	Encrypted bool `json:"encrypted"`
	// ReplicationTLS says whether the kernels encrypt the DRBD connections: "yes", "no", "partly" or "unknown". It is
	// absent if there are none.
	ReplicationTLS string `json:"replication_tls,omitempty"`
	// Protected is set if delete protection applies.
	Protected bool `json:"protected"`
	// Snapshots is the number of snapshots.
	Snapshots int `json:"snapshots"`
	// LastBackup is the Unix time in milliseconds of the data in the newest backup, or 0 if there is none.
	LastBackup int64 `json:"last_backup,omitempty"`
	// BackupProblem says why the last backup failed, or that a backup is damaged or overdue.
	BackupProblem string `json:"backup_problem,omitempty"`
}

// ReplicaSummary describes one replica in a VolumeSummary.
type ReplicaSummary struct {
	Node string `json:"node"`
	// State describes the replica in a few words, such as "up to date", "node offline" or "tiebreaker".
	State string `json:"state"`
	// StoragePool is the pool of the first volume. It is empty for a replica without a disk.
	StoragePool string `json:"storage_pool,omitempty"`
	// Devices lists the device paths in the order of the volume numbers. It is empty while they are unknown.
	Devices []string `json:"devices,omitempty"`
	// InUse is absent if it is unknown whether the devices are open.
	InUse *bool `json:"in_use,omitempty"`
	// Mounted is set if 'volume mount' has mounted a writable file system on the node.
	Mounted bool `json:"mounted,omitempty"`
	// FileSystemGrowing is set until that file system is known to fill the volume.
	FileSystemGrowing bool `json:"file_system_growing,omitempty"`
	// MountProblem says why the volume is not mounted on the node, or why its file system has not grown.
	MountProblem string `json:"mount_problem,omitempty"`
}
