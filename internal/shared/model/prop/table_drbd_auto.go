package prop

// noResyncChainsAdvice explains why automatic resync-after chains are rejected (ADR 6).
const noResyncChainsAdvice = "Resyncs are not ordered automatically. Make one volume wait for another with " +
	"'DrbdOptions/Disk/resync-after' (resource/volume), " +
	"or limit the resync rate with 'DrbdOptions/PeerDevice/c-max-rate'."

// drbdAutoTable returns the properties that control the controller's automatic management of DRBD.
func drbdAutoTable() []Property {
	return []Property{
		{
			Key:        "DrbdOptions/auto-quorum",
			Constraint: oneOf("io-error", "suspend-io", "disabled"),
			in:         ctrl | rscDefOrGroup,
			Help:       "Former switch for automatic quorum; has no effect",
			NoEffect:   "It has no effect. Use 'DrbdOptions/Resource/quorum' and 'DrbdOptions/Resource/on-no-quorum'.",
		},
		{
			Key:        "DrbdOptions/auto-add-quorum-tiebreaker",
			Constraint: trueFalse(),
			Default:    "true",
			in:         ctrl | rscDefOrGroup,
			Help:       "Whether tiebreakers are created and deleted automatically as needed for quorum",
		},
		{Key: "DrbdOptions/auto-diskful", Constraint: integer(), Unit: "minutes", in: ctrl | node | rscDefOrGroup | res,
			Help: "Time after which a diskless replica that is in use becomes diskful"},
		{Key: "DrbdOptions/auto-diskful-allow-cleanup", Constraint: trueFalse(), Default: "true",
			in:   ctrl | node | rscDefOrGroup | res,
			Help: "Whether a surplus replica may be deleted after a diskless replica has become diskful"},
		{
			Key:               "DrbdOptions/auto-resync-after-disable",
			Constraint:        trueFalse(),
			Default:           "true",
			in:                ctrl,
			Help:              "Whether automatic ordering of resyncs within a pool is disabled; it always is",
			OnlyAcceptedValue: "true",
			RejectReason:      noResyncChainsAdvice,
		},
		{Key: "DrbdOptions/auto-verify-algo-disable", Constraint: trueFalse(), in: ctrl | rscDefOrGroup,
			Help: "Whether automatic selection of the verify algorithm is disabled"},
		{Key: "DrbdOptions/auto-verify-algo-allowed-user-list", in: ctrl, Constraint: text(),
			Help: "Additional candidates for the verify algorithm, separated by semicolons"},
		{Key: "DrbdOptions/auto-rs-discard-granularity", Constraint: trueFalse(), Default: "true",
			in:   ctrl | rscDefOrGroup | volDefOrGroup,
			Help: "Whether rs-discard-granularity is derived from the storage"},
		{Key: "Linstor/Drbd/auto-discard-granularity", Constraint: trueFalse(), Default: "true",
			in:   ctrl | rscDefOrGroup | volDefOrGroup,
			Help: "Whether discard-granularity is derived from the storage"},
		{
			Key:        "Linstor/Drbd/auto-block-size",
			Constraint: trueFalse(),
			Default:    "true",
			in:         ctrl | rscDefOrGroup | volDefOrGroup,
			Help:       "Whether block-size is derived from the storage",
		},
		{Key: "Linstor/Drbd/freeze-block-size", Constraint: trueFalse(), in: volDefOrGroup,
			Help: "Whether block-size is frozen; set when the resource is first used"},
		{Key: "Linstor/Drbd/InitialUptoDateOn", in: volDefOrGroup,
			Help: "Node whose replica starts as UpToDate"},
		{Key: "DrbdCurrentGi", Constraint: pattern(`[a-fA-F0-9]{16}`, "16 hexadecimal digits"), in: volDefOrGroup,
			Help: "Initial DRBD generation ID of replicas that skip the initial sync"},
		{Key: "DrbdOptions/SkipDisk", Constraint: oneOf("True"), in: ctrl | node | pool | rscDefOrGroup | res,
			Help: "Keeps the backing disk detached; set when the disk fails, and deleted to attach it again"},
		{
			Key:        "DrbdOptions/ExactSize",
			Constraint: trueFalse(),
			in:         rscDefOrGroup,
			Help: "Whether the DRBD device has exactly the size of the volume definition, " +
				"even if the backing disks are larger",
		},
		{Key: "DrbdOptions/ForceInitialSync", Constraint: trueFalse(), Default: "false", in: ctrl | rscDefOrGroup,
			Help: "Whether new resources, and replicas that are added later, get a full sync even on thin storage"},
		{Key: "Holdfast/Doctor/AutoHeal", Constraint: trueFalse(), Default: "true", in: ctrl | rscDefOrGroup,
			Help: "Whether nodes that DRBD has disconnected are reconnected automatically if no data can be lost"},
		{Key: "AllowMixingStoragePoolDriver", Constraint: trueFalse(), Default: "false", in: ctrl | rscDefOrGroup,
			Help: "Whether the replicas of one resource may be spread across LVM, LVM thin and ZFS pools"},
	}
}

// drbdEvictionTable returns the settings for the automatic eviction of offline nodes.
func drbdEvictionTable() []Property {
	return []Property{
		{Key: "DrbdOptions/AutoEvictAfterTime", Constraint: integer(), Default: "60", Unit: "minutes", in: ctrl | node,
			Help: "Time after which an offline node is evicted"},
		{Key: "DrbdOptions/AutoEvictMaxDisconnectedNodes", Constraint: between(0, 100), Default: "34", Unit: "%",
			in:   ctrl,
			Help: "No node is evicted while more than this percentage of nodes is offline"},
		{
			Key:        "DrbdOptions/AutoEvictMinReplicaCount",
			Constraint: integer(),
			Default:    "place count of the resource group",
			in:         ctrl | rscDefOrGroup,
			Help:       "Number of replicas that an eviction restores",
		},
		{Key: "DrbdOptions/AutoEvictAllowEviction", Constraint: trueFalse(), Default: "true", in: ctrl | node,
			Help: "Whether offline nodes are evicted automatically"},
	}
}
