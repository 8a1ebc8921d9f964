package toolopt

import "strings"

// LuksFormat returns the grammar for creating an encrypted volume. It excludes options that read the key from
// another source, store the header elsewhere or create another type of device.
func LuksFormat() *Grammar {
	return newGrammar("cryptsetup luksFormat",
		optionsTaking(&valueType{"a cipher such as aes-xts-plain64", func(s string) bool {
			return s != "" && s[0] != '-' && allRunes(s, func(c rune) bool {
				return IsWord(string(c)) || strings.ContainsRune("-()", c)
			})
		}}, "--cipher|-c", "--keyslot-cipher"),
		optionsTaking(word(), "--hash|-h", "--pbkdf"),
		optionsTaking(number(), "--key-size|-s", "--keyslot-key-size", "--iter-time|-i", "--pbkdf-force-iterations",
			"--pbkdf-memory", "--pbkdf-parallel",
			"--sector-size", "--key-slot|-S", "--offset|-o", "--timeout|-t"),
		optionsTaking(size(), "--luks2-metadata-size", "--luks2-keyslots-size"),
		optionsTaking(nil, "--use-random", "--use-urandom"))
}

// LuksOpen returns the grammar for opening an encrypted volume.
func LuksOpen() *Grammar {
	return newGrammar("cryptsetup open", optionsTaking(number(), "--key-slot|-S", "--timeout|-t"),
		optionsTaking(nil, "--allow-discards", "--disable-keyring", "--perf-no_read_workqueue",
			"--perf-no_write_workqueue",
			"--perf-same_cpu_crypt",
			"--perf-submit_from_crypt_cpus", "--perf-high_priority", "--serialize-memory-hard-pbkdf"))
}

// Writecache returns the grammar for the dm-writecache arguments that have no dedicated property.
func Writecache() *Grammar {
	return newGrammar("dm-writecache", optionsTaking(number(), "max_age", "pause_writeback"),
		optionsTaking(nil, "cleaner", "metadata_only"))
}
