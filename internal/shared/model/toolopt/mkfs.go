package toolopt

import "fmt"

// MkfsExt4 are the options for a new ext4. Those that force it, take files for its
// contents or put its journal on another device are not among them.
func MkfsExt4() *Grammar {
	return with("mkfs.ext4",
		taking(size(), "-b", "-C", "-G", "-g", "-I", "-i", "-N"),
		taking(pairs("encoding", "encoding_flags", "hash_seed", "lazy_itable_init", "lazy_journal_init", "mmp_update_interval", "stride", "stripe_width",
			"stripe-width", "resize", "packed_meta_blocks", "num_backup_sb", "root_owner", "root_perms", "assume_storage_prezeroed", "discard", "nodiscard",
			"quotatype", "orphan_file_size"), "-E"),
		taking(pairs("size", "location", "fast_commit_size"), "-J"),
		taking(&value{"a part in percent", func(s string) bool { return size().ok(s) }}, "-m"),
		taking(label(), "-L"), taking(word(), "-O", "-T", "-U", "-e"), taking(nil, "-j", "-K", "-q", "-v"))
}

// MkfsXfs are the options for a new XFS, under the same rule.
func MkfsXfs() *Grammar {
	return with("mkfs.xfs",
		taking(pairs("size", "log"), "-b", "-s"),
		taking(pairs("agcount", "agsize", "concurrency", "cowextsize", "daxinherit", "extszinherit", "noalign", "projinherit", "rtinherit", "su", "sunit",
			"sw", "swidth"), "-d"),
		taking(pairs("align", "attr", "exchange", "maxpct", "nrext64", "perblock", "projid32bit", "size", "sparse"), "-i"),
		taking(pairs("agnum", "concurrency", "internal", "lazy-count", "size", "su", "sunit", "version"), "-l"),
		taking(pairs("autofsck", "bigtime", "crc", "finobt", "inobtcount", "metadir", "reflink", "rmapbt", "uuid"), "-m"),
		taking(pairs("ftype", "size", "version", "parent"), "-n"),
		taking(label(), "-L"), taking(nil, "-K", "-q"))
}

// Mkfs is the grammar for a type of file system; ok is false for one that is not known.
func Mkfs(fs string) (g *Grammar, ok bool) {
	switch fs {
	case "ext4":
		return MkfsExt4(), true
	case "xfs":
		return MkfsXfs(), true
	}
	return nil, false
}

// CheckMkfs refuses a line that no file system takes: the type is another property.
func CheckMkfs(line string) error {
	_, ext4 := MkfsExt4().Parse(line)
	_, xfs := MkfsXfs().Parse(line)
	if ext4 == nil || xfs == nil {
		return nil
	}
	return fmt.Errorf("%w; %w", ext4, xfs)
}
