package toolopt

import (
	"errors"
	"path"
	"slices"
	"strings"
)

// BuiltinHandlers returns the drbd-utils scripts that DRBD may run on any node without being listed in the
// satellite's configuration. They send notifications or fence a peer in Pacemaker. None of them reboots the
// node or modifies a volume.
func BuiltinHandlers() []string {
	const dir = "/usr/lib/drbd/"
	return []string{dir + "notify-io-error.sh", dir + "notify-out-of-sync.sh", dir + "notify-pri-lost-after-sb.sh",
		dir + "notify-pri-lost.sh",
		dir + "notify-pri-on-incon-degr.sh", dir + "notify-split-brain.sh", dir + "crm-fence-peer.sh",
		dir + "crm-fence-peer.9.sh",
		dir + "crm-unfence-peer.sh", dir + "crm-unfence-peer.9.sh"}
}

// ParseHandler validates a handler's command line and returns its executable. DRBD passes the line to a shell, so
// only plain words may follow the path.
func ParseHandler(line string) (executable string, err error) {
	words := strings.Split(line, " ")
	executable = words[0]
	switch {
	case !isExecutablePath(executable):
		return "", errors.New("it does not start with the absolute path of an executable")
	case slices.ContainsFunc(words[1:], func(w string) bool { return !allRunes(w, isPlain) }):
		return "", errors.New("the arguments contain characters other than letters, digits and _ . : , + = @ -; " +
			"put them into a script on the nodes")
	case slices.Contains(BuiltinHandlers(), executable) && strings.HasPrefix(path.Base(executable), "notify-") &&
		strings.Contains(line, " -"):
		// The scripts pass their argument to mail, and some implementations of mail have options that run
		// commands.
		return "", errors.New("the script accepts only an email address")
	case slices.Contains(BuiltinHandlers(), executable) && slices.ContainsFunc(words[1:], isUnsafeFencingOption):
		return "", errors.New("only options for timeouts, locking and logging are allowed; " +
			"put other options into a script on the nodes")
	}
	return executable, nil
}

// isUnsafeFencingOption reports whether a word is an option of crm-fence-peer.sh that is not known to be harmless.
// Some options reboot the node, or place constraints on other Pacemaker resources.
func isUnsafeFencingOption(word string) bool {
	option, _, _ := strings.Cut(word, "=")
	return strings.HasPrefix(option, "-") && !slices.Contains([]string{"-t", "--timeout", "-d", "--dc-timeout",
		"--net-hickup", "--network-hickup", "--flock-required", "--flock-timeout", "--unfence-only-if-owner-match",
		"--logfacility", "--quiet"}, option)
}

func isPlain(c rune) bool { return isDigit(c) || isLetter(c) || strings.ContainsRune("_.:,+=@-", c) }

// isExecutablePath reports whether p is a clean absolute path outside /dev that needs no shell quoting.
func isExecutablePath(p string) bool {
	if !strings.HasPrefix(p, "/") || strings.HasPrefix(p, "/dev/") {
		return false
	}
	return path.Clean(p) == p && allRunes(p, func(c rune) bool { return c == '/' || isPlain(c) })
}
