package drbd

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
)

// Section is a section of a DRBD resource file.
type Section string

// Sections that contain options.
const (
	SectionHandlers   Section = "handlers"
	SectionOptions    Section = "options"
	SectionNet        Section = "net"
	SectionDisk       Section = "disk"
	SectionPeerDevice Section = "peer-device"
)

// OptionInfo describes how drbd-utils handles an option.
type OptionInfo struct {
	// Quoted is set for text and symbol values, which are written in quotes. All other values are numbers,
	// booleans, or either a number or a symbol.
	Quoted bool
	// Secret is set if the value must never appear in a comment.
	Secret bool
	// since is the first drbd-utils version that supports the option.
	since Version
	// formerMax is the largest value that drbd-utils accepts before version raisedIn. It is 0 if the limit
	// never changed.
	formerMax int64
	raisedIn  Version
}

// CheckOption looks up an option. problem says why these tools do not accept it with the given value, and is
// empty if they do.
func (t Tools) CheckOption(s Section, name, value string) (info OptionInfo, problem string) {
	info, known := optionTable[s][name]
	switch {
	case reserved[name] != "":
		return info, reserved[name]
	case !known:
		return info, "this version does not support it"
	case !t.Utils.AtLeast(info.since):
		return info, fmt.Sprintf("it needs drbd-utils %s, the node has %s", info.since, t.Utils)
	case info.tooLarge(value, t.Utils):
		return info, fmt.Sprintf("a value above %d needs drbd-utils %s, the node has %s",
			info.formerMax, info.raisedIn, t.Utils)
	}
	return info, ""
}

// Reserved reports whether an option is controlled by other settings and cannot be set in any version.
func Reserved(name string) bool { return reserved[name] != "" }

// tooLarge reports whether value exceeds the limit of the given drbd-utils version.
func (i OptionInfo) tooLarge(value string, utils Version) bool {
	if i.formerMax == 0 || utils.AtLeast(i.raisedIn) {
		return false
	}
	digits := strings.TrimRight(value, "skKmMgG")
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || len(value)-len(digits) > 1 {
		return false
	}
	factor := map[string]int64{
		"":  1,
		"s": 512,
		"k": 1 << 10,
		"m": 1 << 20,
		"g": 1 << 30,
	}[strings.ToLower(value[len(digits):])]
	return n > i.formerMax/factor
}

var (
	utils933 = Version{9, 33, 0}
	utils934 = Version{9, 34, 0}
)

// optionTable lists all options that may be written to a resource file, by section.
var optionTable = map[Section]map[string]OptionInfo{
	SectionHandlers: quoted("after-resync-target before-resync-target before-resync-source out-of-sync quorum-lost " +
		"fence-peer unfence-peer initial-split-brain local-io-error pri-lost pri-lost-after-sb " +
		"pri-on-incon-degr split-brain"),
	SectionOptions: merge(
		quoted("cpu-mask on-no-data-accessible on-no-quorum on-suspended-primary-outdated"),
		bare("auto-promote peer-ack-window peer-ack-delay twopc-timeout twopc-retry-timeout auto-promote-timeout "+
			"max-io-depth quorum quorum-minimum-redundancy"),
		since(utils933, bare("drbd8-api-compatibility")),
	),
	SectionNet: merge(
		quoted("transport protocol cram-hmac-alg after-sb-0pri after-sb-1pri after-sb-2pri rr-conflict "+
			"data-integrity-alg on-congestion csums-alg verify-alg fencing"),
		buffers("sndbuf-size rcvbuf-size"),
		bare("timeout max-epoch-size connect-int ping-int ko-count allow-two-primaries always-asbp "+
			"ping-timeout tcp-cork congestion-fill congestion-extents csums-after-crash-only use-rle "+
			"socket-check-timeout "+
			"max-buffers allow-remote-read"),
		map[string]OptionInfo{"shared-secret": {Quoted: true, Secret: true}},
		since(Version{9, 26, 0}, bare("load-balance-paths tls rdma-ctrl-rcvbuf-size rdma-ctrl-sndbuf-size")),
		since(Version{9, 26, 0}, quoted("tls-keyring tls-privkey tls-certificate")),
	),
	SectionDisk: merge(
		quoted("on-io-error resync-after read-balancing"),
		bare("disk-barrier disk-flushes disk-drain md-flushes al-extents al-updates discard-zeroes-if-aligned "+
			"disable-write-same disk-timeout rs-discard-granularity"),
		since(Version{9, 24, 0}, bare("block-size max-bio-size")),
		since(utils934, bare("discard-granularity")),
	),
	SectionPeerDevice: merge(
		bare("bitmap resync-rate c-plan-ahead c-delay-target c-fill-target c-max-rate c-min-rate"),
		since(Version{9, 32, 0}, bare("resync-without-replication")),
		since(utils934, bare("peer-tiebreaker")),
	),
}

// SupportsDiskOption reports whether the tools support an option of the disk section.
func (t Tools) SupportsDiskOption(name string) bool {
	info, ok := optionTable[SectionDisk][name]
	return ok && t.Utils.AtLeast(info.since)
}

// reserved maps the options that are controlled by other settings to advice for the user.
var reserved = map[string]string{
	"diskless": "use resource toggle-disk to make a replica diskless",
	"size":     "use DrbdOptions/ExactSize",
}

// bare returns options whose values are written without quotes.
func bare(names string) map[string]OptionInfo { return infos(names, OptionInfo{}) }

func quoted(names string) map[string]OptionInfo { return infos(names, OptionInfo{Quoted: true}) }

func infos(names string, info OptionInfo) map[string]OptionInfo {
	out := map[string]OptionInfo{}
	for n := range strings.FieldsSeq(names) {
		out[n] = info
	}
	return out
}

// buffers returns buffer size options, whose limit was raised from 10 MiB to 128 MiB.
func buffers(names string) map[string]OptionInfo {
	return infos(names, OptionInfo{formerMax: 10 << 20, raisedIn: Version{9, 26, 0}})
}

func since(v Version, in map[string]OptionInfo) map[string]OptionInfo {
	for n, i := range in {
		i.since = v
		in[n] = i
	}
	return in
}

func merge(parts ...map[string]OptionInfo) map[string]OptionInfo {
	out := map[string]OptionInfo{}
	for _, p := range parts {
		maps.Copy(out, p)
	}
	return out
}
