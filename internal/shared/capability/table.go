package capability

import "github.com/holdfast-storage/holdfast/api/v1"

// pools has the kinds of storage pools, in the order in which they are shown.
var pools = index([]Pool{
	{Kind: v1.ProviderKindDiskless, Word: "diskless", Column: "Diskless", Traits: Driven | Diskless | Thin | ZeroFilled},
	{Kind: v1.ProviderKindLvm, Word: "lvm", Column: "LVM", Backing: volumeGroup, Families: []string{"lvm"}, Traits: Driven | OnDevices | Mixes},
	{Kind: v1.ProviderKindLvmThin, Word: "lvmthin", Column: "LVMThin", Backing: thinPool, Families: []string{"lvm thin"}, Traits: Driven | OnDevices | Mixes | Thin | ZeroFilled | Snapshots | Ships | Discards},
	{Kind: v1.ProviderKindZfs, Word: "zfs", Column: "ZFS/Thin", Backing: dataset, Families: []string{"zfs"}, Traits: Driven | OnDevices | Mixes | ZeroFilled | Snapshots | Ships | HeldBySnapshots},
	{Kind: v1.ProviderKindZfsThin, Word: "zfsthin", Column: "ZFS/Thin", Backing: dataset, Families: []string{"zfs"}, Traits: Driven | OnDevices | Mixes | Thin | ZeroFilled | Snapshots | Ships | HeldBySnapshots | Discards},
	{Kind: v1.ProviderKindFile, Word: "file", Column: "File/Thin", Backing: directory, Families: []string{"file"}, Traits: Driven | ZeroFilled | Snapshots | Ships},
	{Kind: v1.ProviderKindFileThin, Word: "filethin", Column: "File/Thin", Backing: directory, Families: []string{"file"}, Traits: Driven | Thin | ZeroFilled | Snapshots | Ships},
	{Kind: v1.ProviderKindSpdk, Word: "spdk", Column: "SPDK", Backing: named("an lvol store"), Families: []string{"spdk"}, Traits: Driven,
		Stack: []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeStorage}},
	{Kind: v1.ProviderKindRemoteSpdk, Word: "remotespdk", Column: "Remote_SPDK", Backing: named("an lvol store"), Families: []string{"remote spdk"}, Traits: Driven,
		Stack: []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeStorage}, NodeType: "REMOTE_SPDK"},

	// These are LINSTOR's. Holdfast knows them by name, for requests and clusters that have them.
	{Kind: v1.ProviderKindStorageSpaces, Word: "storagespaces", Column: "Storage_Spaces", Backing: named("a storage pool"), Families: []string{"lvm", "lvm thin", "zfs"}, Traits: Mixes},
	{Kind: v1.ProviderKindStorageSpacesThin, Word: "storagespacesthin", Column: "Storage_Spaces/Thin", Backing: named("a storage pool"), Families: []string{"lvm", "lvm thin", "zfs"}, Traits: Mixes},
	{Kind: v1.ProviderKindExos, Word: "exos", Families: []string{"exos"}},

	// Without a column, as in the tables of LINSTOR's client.
	{Kind: v1.ProviderKindEbsTarget, Word: "ebs_target", Families: []string{"ebs"}, Traits: Driven | ZeroFilled, Stack: []v1.LayerType{v1.LayerTypeStorage}, NodeType: "EBS_TARGET"},
	{Kind: v1.ProviderKindEbsInit, Word: "ebs_initiator", Backing: named("the name of an EBS remote"), Families: []string{"ebs"}, Traits: Driven | ZeroFilled},
})

// layers has the layers of a stack, in the order in which they are shown.
var layers = []Layer{
	{Type: v1.LayerTypeDrbd, Column: "DRBD", Below: []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeLuks, v1.LayerTypeStorage, v1.LayerTypeWritecache, v1.LayerTypeCache, v1.LayerTypeBcache},
		Parts: []Part{{Suffix: DRBDMeta}}},
	{Type: v1.LayerTypeLuks, Column: "LUKS", Below: []v1.LayerType{v1.LayerTypeStorage}, HeaderKiB: 16 << 10},
	{Type: v1.LayerTypeNvme, Column: "NVMe", Below: []v1.LayerType{v1.LayerTypeLuks, v1.LayerTypeStorage, v1.LayerTypeWritecache, v1.LayerTypeCache, v1.LayerTypeBcache}, LargeBlocks: true},
	{Type: v1.LayerTypeCache, Column: "Cache", Below: []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeLuks, v1.LayerTypeStorage, v1.LayerTypeWritecache, v1.LayerTypeBcache}, LargeBlocks: true,
		Settings: "Cache/", Parts: []Part{{Suffix: ".dmcache_cache", Pools: []string{"Cache/CachePool"}}, {Suffix: ".dmcache_meta", Pools: []string{"Cache/MetaPool", "Cache/CachePool"}}}},
	{Type: v1.LayerTypeBcache, Column: "BCache", Below: []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeLuks, v1.LayerTypeStorage, v1.LayerTypeWritecache}, LargeBlocks: true,
		Settings: "BCache/", Parts: []Part{{Suffix: ".bcache", Pools: []string{"BCache/PoolName"}}}},
	{Type: v1.LayerTypeWritecache, Column: "WriteCache", Below: []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeLuks, v1.LayerTypeStorage, v1.LayerTypeCache, v1.LayerTypeBcache}, LargeBlocks: true,
		Settings: "Writecache/", Parts: []Part{{Suffix: ".cache", Pools: []string{"Writecache/PoolName"}, Needs: []string{"Writecache/Size"}}}},
	{Type: v1.LayerTypeStorage, Column: "Storage"},
}
