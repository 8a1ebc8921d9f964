package capability

import v1 "github.com/holdfast-storage/holdfast/api/v1"

// pools lists the kinds of storage pools in display order.
var pools = assignFamilyBits([]Pool{
	{
		Kind:    v1.ProviderKindDiskless,
		CLIName: "diskless",
		Column:  "Diskless",
		Traits:  Implemented | Diskless | Thin | ZeroFilled,
	},
	{
		Kind:     v1.ProviderKindLvm,
		CLIName:  "lvm",
		Column:   "LVM",
		Backing:  volumeGroup,
		Families: []string{"lvm"},
		Traits:   Implemented | CreatableOnDevices | Mixable | TemporarySnapshots | Renamable,
	},
	{
		Kind:     v1.ProviderKindLvmThin,
		CLIName:  "lvmthin",
		Column:   "LVMThin",
		Backing:  thinPool,
		Families: []string{"lvm thin"},
		Traits: Implemented | CreatableOnDevices | Mixable | Thin | ZeroFilled | Snapshots | Shippable | Discards |
			Renamable,
	},
	{
		Kind:     v1.ProviderKindZfs,
		CLIName:  "zfs",
		Column:   "ZFS/Thin",
		Backing:  dataset,
		Families: []string{"zfs"},
		Traits: Implemented | CreatableOnDevices | Mixable | ZeroFilled | Snapshots | Shippable |
			SnapshotsBlockDeletion | Renamable,
	},
	{
		Kind:     v1.ProviderKindZfsThin,
		CLIName:  "zfsthin",
		Column:   "ZFS/Thin",
		Backing:  dataset,
		Families: []string{"zfs"},
		Traits: Implemented | CreatableOnDevices | Mixable | Thin | ZeroFilled | Snapshots | Shippable |
			SnapshotsBlockDeletion |
			Discards | Renamable,
	},
	{
		Kind:     v1.ProviderKindFile,
		CLIName:  "file",
		Column:   "File/Thin",
		Backing:  directory,
		Families: []string{"file"},
		Traits:   Implemented | ZeroFilled | Snapshots | Shippable | Renamable,
	},
	{
		Kind:     v1.ProviderKindFileThin,
		CLIName:  "filethin",
		Column:   "File/Thin",
		Backing:  directory,
		Families: []string{"file"},
		Traits:   Implemented | Thin | ZeroFilled | Snapshots | Shippable | Renamable,
	},
	{
		Kind:     v1.ProviderKindSpdk,
		CLIName:  "spdk",
		Column:   "SPDK",
		Backing:  uncheckedBacking("an lvol store"),
		Families: []string{"spdk"},
		Traits:   Implemented,
		Stack:    []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeStorage},
	},
	{
		Kind:     v1.ProviderKindRemoteSpdk,
		CLIName:  "remotespdk",
		Column:   "Remote_SPDK",
		Backing:  uncheckedBacking("an lvol store"),
		Families: []string{"remote spdk"},
		Traits:   Implemented,
		Stack:    []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeStorage},
		NodeType: "REMOTE_SPDK",
	},

	// These kinds exist only in LINSTOR. Holdfast recognizes their names in requests and in existing
	// clusters.
	{
		Kind:     v1.ProviderKindStorageSpaces,
		CLIName:  "storagespaces",
		Column:   "Storage_Spaces",
		Backing:  uncheckedBacking("a storage pool"),
		Families: []string{"lvm", "lvm thin", "zfs"},
		Traits:   Mixable,
	},
	{
		Kind:     v1.ProviderKindStorageSpacesThin,
		CLIName:  "storagespacesthin",
		Column:   "Storage_Spaces/Thin",
		Backing:  uncheckedBacking("a storage pool"),
		Families: []string{"lvm", "lvm thin", "zfs"},
		Traits:   Mixable,
	},
	{Kind: v1.ProviderKindExos, CLIName: "exos", Families: []string{"exos"}},

	// The EBS kinds have no column, as in the tables of LINSTOR's client.
	{
		Kind:     v1.ProviderKindEbsTarget,
		CLIName:  "ebs_target",
		Families: []string{"ebs"},
		Traits:   Implemented | ZeroFilled,
		Stack:    []v1.LayerType{v1.LayerTypeStorage},
		NodeType: "EBS_TARGET",
	},
	{
		Kind:     v1.ProviderKindEbsInit,
		CLIName:  "ebs_initiator",
		Backing:  uncheckedBacking("the name of an EBS remote"),
		Families: []string{"ebs"},
		Traits:   Implemented | ZeroFilled,
	},
})

// layers lists the layers in display order.
var layers = []Layer{
	{
		Type:   v1.LayerTypeDrbd,
		Column: "DRBD",
		Below: []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeLuks, v1.LayerTypeStorage, v1.LayerTypeWritecache,
			v1.LayerTypeCache, v1.LayerTypeBcache},
		Parts: []Part{{Suffix: DRBDMetaSuffix}},
	},
	{Type: v1.LayerTypeLuks, Column: "LUKS", Below: []v1.LayerType{v1.LayerTypeStorage}, HeaderKiB: 16 << 10},
	{
		Type:   v1.LayerTypeNvme,
		Column: "NVMe",
		Below: []v1.LayerType{v1.LayerTypeLuks, v1.LayerTypeStorage, v1.LayerTypeWritecache, v1.LayerTypeCache,
			v1.LayerTypeBcache},
		LargeBlocks: true,
	},
	{
		Type:   v1.LayerTypeCache,
		Column: "Cache",
		Below: []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeLuks, v1.LayerTypeStorage, v1.LayerTypeWritecache,
			v1.LayerTypeBcache},
		LargeBlocks:       true,
		SettingsNamespace: "Cache/",
		Parts: []Part{
			{Suffix: ".dmcache_cache", PoolKeys: []string{"Cache/CachePool"},
				SizeKey: "Cache/Cachesize", DefaultSize: "5%", MinKiB: 1024},
			{Suffix: ".dmcache_meta", PoolKeys: []string{"Cache/MetaPool", "Cache/CachePool"},
				SizeKey: "Cache/Metasize", DefaultSize: "12288", MinKiB: 4096},
		},
	},
	{
		Type:   v1.LayerTypeBcache,
		Column: "BCache",
		Below: []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeLuks, v1.LayerTypeStorage,
			v1.LayerTypeWritecache},
		LargeBlocks:       true,
		SettingsNamespace: "BCache/",
		Parts: []Part{{Suffix: ".bcache", PoolKeys: []string{"BCache/PoolName"},
			SizeKey: "BCache/Size", DefaultSize: "5%", MinKiB: 512 << 10}},
	},
	{
		Type:   v1.LayerTypeWritecache,
		Column: "WriteCache",
		Below: []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeLuks, v1.LayerTypeStorage, v1.LayerTypeCache,
			v1.LayerTypeBcache},
		LargeBlocks:       true,
		SettingsNamespace: "Writecache/",
		Parts: []Part{{
			Suffix:       ".cache",
			PoolKeys:     []string{"Writecache/PoolName"},
			RequiredKeys: []string{"Writecache/Size"},
			SizeKey:      "Writecache/Size",
			MinKiB:       4096, // a smaller cache has no useful space beyond its own metadata
		}},
	},
	{Type: v1.LayerTypeStorage, Column: "Storage"},
}
