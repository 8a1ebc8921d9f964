package toolopt

import "fmt"

// MkfsExt4 returns the grammar for creating an ext4 file system. It excludes options that force creation,
// populate the file system from files or put the journal on another device.
func MkfsExt4() *Grammar {
	return newGrammar("mkfs.ext4",
		optionsTaking(size(), "-b", "-C", "-G", "-g", "-I", "-i", "-N"),
		optionsTaking(pairs("encoding", "encoding_flags", "hash_seed", "lazy_itable_init", "lazy_journal_init",
			"mmp_update_interval", "stride", "stripe_width",
			"stripe-width", "resize", "packed_meta_blocks", "num_backup_sb", "root_owner", "root_perms",
			"assume_storage_prezeroed", "discard", "nodiscard",
			"quotatype", "orphan_file_size"), "-E"),
		optionsTaking(pairs("size", "location", "fast_commit_size"), "-J"),
		optionsTaking(&valueType{"a percentage", func(s string) bool { return size().valid(s) }}, "-m"),
		optionsTaking(label(), "-L"), optionsTaking(word(), "-O", "-T", "-U", "-e"),
		optionsTaking(nil, "-j", "-K", "-q", "-v"))
}

// MkfsXfs returns the grammar for creating an XFS file system, with the same exclusions as MkfsExt4.
func MkfsXfs() *Grammar {
	return newGrammar("mkfs.xfs",
		optionsTaking(pairs("size", "log"), "-b", "-s"),
		optionsTaking(pairs("agcount", "agsize", "concurrency", "cowextsize", "daxinherit", "extszinherit", "noalign",
			"projinherit", "rtinherit", "su", "sunit",
			"sw", "swidth"), "-d"),
		optionsTaking(pairs("align", "attr", "exchange", "maxpct", "nrext64", "perblock", "projid32bit",
			"size", "sparse"),
			"-i"),
		optionsTaking(pairs("agnum", "concurrency", "internal", "lazy-count", "size", "su", "sunit", "version"), "-l"),
		optionsTaking(pairs("autofsck", "bigtime", "crc", "finobt", "inobtcount", "metadir", "reflink",
			"rmapbt", "uuid"),
			"-m"),
		optionsTaking(pairs("ftype", "size", "version", "parent"), "-n"),
		optionsTaking(label(), "-L"), optionsTaking(nil, "-K", "-q"))
}

// Mkfs returns the grammar for a file system type. ok is false if the type is not supported.
func Mkfs(fs string) (g *Grammar, ok bool) {
	switch fs {
	case "ext4":
		return MkfsExt4(), true
	case "xfs":
		return MkfsXfs(), true
	}
	return nil, false
}

// CheckMkfs returns an error if the options are not valid for any supported file system. The file system type
// is a separate property and is not known here.
func CheckMkfs(line string) error {
	_, ext4 := MkfsExt4().Parse(line)
	_, xfs := MkfsXfs().Parse(line)
	if ext4 == nil || xfs == nil {
		return nil
	}
	return fmt.Errorf("%w; %w", ext4, xfs)
}
