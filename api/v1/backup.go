package v1

import "encoding/json"

// BackupList lists the contents of a remote: backups and other files.
type BackupList struct {
	Linstor map[string]Backup `json:"linstor,omitempty"`
	Other   *BackupOther      `json:"other,omitempty"`
}

// Backup is one backup on a remote.
type Backup struct {
	ID                string              `json:"id"`
	StartTime         string              `json:"start_time,omitempty"`
	StartTimestamp    int64               `json:"start_timestamp,omitempty"`
	FinishedTime      string              `json:"finished_time,omitempty"`
	FinishedTimestamp int64               `json:"finished_timestamp,omitempty"`
	OriginRsc         string              `json:"origin_rsc"`
	OriginSnap        string              `json:"origin_snap,omitempty"`
	OriginNode        string              `json:"origin_node,omitempty"`
	FailMessages      string              `json:"fail_messages,omitempty"`
	Vlms              []BackupVolumes     `json:"vlms"`
	Success           bool                `json:"success,omitempty"`
	Shipping          bool                `json:"shipping,omitempty"`
	Restorable        bool                `json:"restorable,omitempty"`
	S3                *BackupS3           `json:"s3,omitempty"`
	BasedOnID         string              `json:"based_on_id,omitempty"`
	Verification      *BackupVerification `json:"verification,omitempty"`
	Progress          *BackupProgress     `json:"progress,omitempty"`
	// AgeMS is the age of the backup in milliseconds. If the resource were lost now, the changes of this
	// period would be lost. It is set only for this cluster's newest valid backup of each resource.
	AgeMS int64 `json:"age_ms,omitempty"`
	// OriginUUID and OriginGroup are the UUID and the resource group of the resource that was backed up. They
	// distinguish resources with the same name, and are empty if the backup has not recorded them.
	OriginUUID  string `json:"origin_uuid,omitempty"`
	OriginGroup string `json:"origin_group,omitempty"`
	// OriginClaim is the Kubernetes claim of the resource, as NAMESPACE/NAME.
	OriginClaim string `json:"origin_claim,omitempty"`
	// Released means that the backup is deleted as soon as nothing needs it. KeptFor says what still does.
	Released bool     `json:"released,omitempty"`
	KeptFor  []string `json:"kept_for,omitempty"`
	// Unreplicated is set if the resource had no DRBD layer. The backup then contains only the data of
	// OriginNode.
	Unreplicated bool `json:"unreplicated,omitempty"`
	// Consistency is that of the snapshot, or empty if it is unknown.
	Consistency Consistency `json:"consistency,omitempty"`
	// KeyID is the beginning of the public key for which the backup is encrypted.
	KeyID string `json:"key_id,omitempty"`
	// LockedUntil is a Unix time in milliseconds before which the backup and its bases cannot be deleted.
	LockedUntil int64 `json:"locked_until,omitempty"`
	// FailedRestores lists the resources into which the backup could not be restored, with the reasons.
	FailedRestores []string `json:"failed_restores,omitempty"`
	// Suspect is set if the backup was read from a replica that may have had wrong data. It is a Holdfast extension.
	Suspect bool `json:"suspect,omitempty"`
}

// BackupProgress is the progress of a running backup, restore or verification.
type BackupProgress struct {
	// Kind is "backup", "restore", "verify" or "restore-test".
	Kind string `json:"kind"`
	// RateKiB is the recent network throughput in KiB/s.
	RateKiB int64 `json:"rate_kib"`
	Percent int   `json:"percent"`
	// RemainingMS is the estimated remaining time in milliseconds, or 0 if it is unknown.
	RemainingMS int64 `json:"remaining_ms"`
}

// BackupVerification is the result of the last verification of a backup.
type BackupVerification struct {
	// Timestamp is the time at which the verification ended, and DurationMS is its duration. Both are in
	// milliseconds.
	Timestamp  int64 `json:"timestamp"`
	DurationMS int64 `json:"duration_ms"`
	// SizeKiB is the amount of data that was downloaded.
	SizeKiB int64 `json:"size_kib,omitempty"`
	// Restored reports that the backup was not only read but also restored into a temporary volume.
	Restored bool `json:"restored,omitempty"`
	// ContentMatches reports that the restored volumes had the digests of the original snapshot.
	ContentMatches bool `json:"content_matches,omitempty"`
	// FileSystem is the file system that was found and checked on that volume.
	FileSystem string `json:"file_system,omitempty"`
	// Problem describes the failure. It is empty if the verification succeeded.
	Problem string `json:"problem,omitempty"`
}

// BackupVerify requests the verification of a backup, selected by ID or as the newest backup of a resource.
type BackupVerify struct {
	RscName    string `json:"rsc_name,omitempty"`
	LastBackup string `json:"last_backup,omitempty"`
	NodeName   string `json:"node_name,omitempty"`
	// Restore requests a restore test, which restores the backup into a temporary volume, checks its file
	// system and deletes the volume.
	Restore bool `json:"restore,omitempty"`
}

// BackupVolumes is one volume within a backup.
type BackupVolumes struct {
	VlmNr             int64            `json:"vlm_nr"`
	FinishedTime      string           `json:"finished_time,omitempty"`
	FinishedTimestamp int64            `json:"finished_timestamp,omitempty"`
	S3                *BackupVolumesS3 `json:"s3,omitempty"`
}

// BackupVolumesS3 is the location of a volume's data in a bucket.
type BackupVolumesS3 struct {
	Key string `json:"key,omitempty"`
}

// BackupS3 is the location of a backup's manifest in a bucket.
type BackupS3 struct {
	MetaName string `json:"meta_name,omitempty"`
}

// BackupOther lists the files on a remote that do not belong to a backup.
type BackupOther struct {
	Files []string `json:"files,omitempty"`
}

// BackupRestore is the request to create a resource from a backup.
type BackupRestore struct {
	SrcRscName    string            `json:"src_rsc_name,omitempty"`
	SrcSnapName   string            `json:"src_snap_name,omitempty"`
	LastBackup    string            `json:"last_backup,omitempty"`
	StorPoolMap   map[string]string `json:"stor_pool_map,omitempty"`
	TargetRscName string            `json:"target_rsc_name"`
	Passphrase    string            `json:"passphrase,omitempty"`
	// NodeName may be empty without ForceRestore. The controller then chooses a node that has the storage pools.
	NodeName      string `json:"node_name"`
	DownloadOnly  bool   `json:"download_only,omitempty"`
	ForceRestore  bool   `json:"force_restore,omitempty"`
	DstRscGrp     string `json:"dst_rsc_grp,omitempty"`
	ForceMvRscGrp bool   `json:"force_mv_rsc_grp,omitempty"`
}

// BackupRestoreAll restores the newest usable backup of each resource under its original name. It skips the
// resources that exist, so it can be repeated. It is a Holdfast extension.
type BackupRestoreAll struct {
	// Resources holds shell patterns for the names. ResourceGroups selects by the group at the time of the backup.
	Resources      []string `json:"resources,omitempty"`
	ResourceGroups []string `json:"resource_groups,omitempty"`
	// Before ignores the backups whose data is newer than this time, which is in UTC unless it has a zone.
	Before string `json:"before,omitempty"`
	// StorPoolMap, Passphrase and DstRscGrp have the same meaning as in BackupRestore.
	StorPoolMap map[string]string `json:"stor_pool_map,omitempty"`
	Passphrase  string            `json:"passphrase,omitempty"`
	DstRscGrp   string            `json:"dst_rsc_grp,omitempty"`
}

// BackupCreate is the request to back up a resource.
type BackupCreate struct {
	RscName     string `json:"rsc_name"`
	NodeName    string `json:"node_name,omitempty"`
	SnapName    string `json:"snap_name,omitempty"`
	Incremental *bool  `json:"incremental,omitempty"`
	DstSnapName string `json:"dst_snap_name,omitempty"`
}

// BackupAbort is the request to abort the running transfers of a resource.
type BackupAbort struct {
	RscName  string `json:"rsc_name"`
	Restore  bool   `json:"restore,omitempty"`
	Create   bool   `json:"create,omitempty"`
	Snapshot string `json:"snapshot,omitempty"`
}

// BackupShip is the request to send a resource to another cluster.
type BackupShip struct {
	SrcNodeName      string            `json:"src_node_name,omitempty"`
	SrcRscName       string            `json:"src_rsc_name"`
	DstRscName       string            `json:"dst_rsc_name"`
	DstNodeName      string            `json:"dst_node_name,omitempty"`
	DstNetIfName     string            `json:"dst_net_if_name,omitempty"`
	DstStorPool      string            `json:"dst_stor_pool,omitempty"`
	StorPoolRename   map[string]string `json:"stor_pool_rename,omitempty"`
	DownloadOnly     bool              `json:"download_only,omitempty"`
	ForceRestore     bool              `json:"force_restore,omitempty"`
	AllowIncremental *bool             `json:"allow_incremental,omitempty"`
	DstRscGrp        string            `json:"dst_rsc_grp,omitempty"`
	ForceMvRscGrp    bool              `json:"force_mv_rsc_grp,omitempty"`
	SrcSnapName      string            `json:"src_snap_name,omitempty"`
	DstSnapName      string            `json:"dst_snap_name,omitempty"`
}

// BackupInfo describes the download size and the storage that a restore would need.
type BackupInfo struct {
	Rsc          string               `json:"rsc"`
	Full         string               `json:"full"`
	Snap         string               `json:"snap,omitempty"`
	Latest       string               `json:"latest"`
	Count        int32                `json:"count,omitempty"`
	DlSizeKiB    int64                `json:"dl_size_kib"`
	AllocSizeKiB int64                `json:"alloc_size_kib"`
	Storpools    []BackupInfoStorPool `json:"storpools"`
}

// BackupInfoRequest selects the backup that a BackupInfo describes.
type BackupInfoRequest struct {
	SrcRscName  string            `json:"src_rsc_name,omitempty"`
	SrcSnapName string            `json:"src_snap_name,omitempty"`
	LastBackup  string            `json:"last_backup,omitempty"`
	StorPoolMap map[string]string `json:"stor_pool_map,omitempty"`
	NodeName    string            `json:"node_name,omitempty"`
}

// BackupInfoStorPool is the share of one storage pool in a BackupInfo.
type BackupInfoStorPool struct {
	Name              string             `json:"name"`
	ProviderKind      ProviderKind       `json:"provider_kind,omitempty"`
	TargetName        string             `json:"target_name,omitempty"`
	RemainingSpaceKiB int64              `json:"remaining_space_kib,omitempty"`
	Vlms              []BackupInfoVolume `json:"vlms"`
}

// BackupInfoVolume is the share of one volume in a BackupInfo.
type BackupInfoVolume struct {
	Name          string    `json:"name,omitempty"`
	LayerType     LayerType `json:"layer_type"`
	DlSizeKiB     int64     `json:"dl_size_kib,omitempty"`
	AllocSizeKiB  int64     `json:"alloc_size_kib,omitempty"`
	UsableSizeKiB int64     `json:"usable_size_kib,omitempty"`
}

// BackupSchedule enables or disables a schedule for a resource, a resource group or the cluster.
type BackupSchedule struct {
	RscName        string            `json:"rsc_name,omitempty"`
	GrpName        string            `json:"grp_name,omitempty"`
	NodeName       string            `json:"node_name,omitempty"`
	DstStorPool    string            `json:"dst_stor_pool,omitempty"`
	StorPoolRename map[string]string `json:"stor_pool_rename,omitempty"`
	ForceRestore   bool              `json:"force_restore,omitempty"`
	DstRscGrp      string            `json:"dst_rsc_grp,omitempty"`
	DstRscName     string            `json:"dst_rsc_name,omitempty"`
	ForceMvRscGrp  bool              `json:"force_mv_rsc_grp,omitempty"`
}

// BackupQueues lists the transfers that are waiting to start.
type BackupQueues struct {
	NodeQueues []NodeQueue `json:"node_queues,omitempty"`
	SnapQueues []SnapQueue `json:"snap_queues,omitempty"`
}

// BackupReceive asks a cluster to fetch a snapshot from a node of another cluster. The request is idempotent.
type BackupReceive struct {
	// ID is the sending cluster's ID for this transfer. ClusterID identifies the sending cluster.
	ID        string `json:"id"`
	ClusterID string `json:"cluster_id"`
	// Meta describes the snapshot in the format of a backup manifest.
	Meta json.RawMessage `json:"meta"`
	// Base is the content ID of the snapshot on which this incremental transfer is based. If the
	// receiver does not have that snapshot, it responds with FAIL_NOT_FOUND_SNAPSHOT.
	Base string `json:"base,omitempty"`
	// Schedule is the schedule that triggered the transfer. Keep is the number of that schedule's full
	// transfers whose snapshots the receiver retains; 0 retains all.
	Schedule string `json:"schedule,omitempty"`
	Keep     int    `json:"keep,omitempty"`
	// Restore describes how to restore the snapshot. Its source fields are ignored. If it names no node, the
	// receiver chooses a node.
	Restore BackupRestore `json:"restore"`
	// Addresses, Port, Fingerprint and Token describe the node that offers the snapshot.
	Addresses   []string `json:"addresses"`
	Port        int      `json:"port"`
	Fingerprint string   `json:"fingerprint"`
	Token       string   `json:"token"`
}

// BackupReceived is the state of a BackupReceive request.
type BackupReceived struct {
	ResourceName string `json:"resource_name"`
	NodeName     string `json:"node_name"`
	// Done reports that the transfer has ended. It succeeded if Problem is empty.
	Done    bool   `json:"done"`
	Problem string `json:"problem,omitempty"`
}
