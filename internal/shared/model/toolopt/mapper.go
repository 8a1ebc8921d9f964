package toolopt

// LuksFormat are the options for a new encrypted volume. What would take the key from
// elsewhere, put the header elsewhere or make another kind of device is not among them.
func LuksFormat() *Grammar {
	return with("cryptsetup luksFormat",
		taking(&value{"a cipher such as aes-xts-plain64", func(s string) bool {
			return s != "" && s[0] != '-' && only(s, func(c rune) bool { return IsWord(string(c)) || c == '-' || c == '(' || c == ')' })
		}}, "--cipher|-c", "--keyslot-cipher"),
		taking(word(), "--hash|-h", "--pbkdf"),
		taking(number(), "--key-size|-s", "--keyslot-key-size", "--iter-time|-i", "--pbkdf-force-iterations", "--pbkdf-memory", "--pbkdf-parallel",
			"--sector-size", "--key-slot|-S", "--offset|-o", "--timeout|-t"),
		taking(size(), "--luks2-metadata-size", "--luks2-keyslots-size"),
		taking(nil, "--use-random", "--use-urandom"))
}

// LuksOpen are the options for opening an encrypted volume.
func LuksOpen() *Grammar {
	return with("cryptsetup open", taking(number(), "--key-slot|-S", "--timeout|-t"),
		taking(nil, "--allow-discards", "--disable-keyring", "--perf-no_read_workqueue", "--perf-no_write_workqueue", "--perf-same_cpu_crypt",
			"--perf-submit_from_crypt_cpus", "--perf-high_priority", "--serialize-memory-hard-pbkdf"))
}

// Writecache are the words that dm-writecache takes beside those with properties of their
// own.
func Writecache() *Grammar {
	return with("dm-writecache", taking(number(), "max_age", "pause_writeback"), taking(nil, "cleaner", "metadata_only"))
}
