package drbd

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
)

// Section is where in a resource file an option may be.
type Section string

// Sections.
const (
	SectionHandlers   Section = "handlers"
	SectionOptions    Section = "options"
	SectionNet        Section = "net"
	SectionDisk       Section = "disk"
	SectionPeerDevice Section = "peer-device"
)

// OptionInfo is what drbd-utils know of an option.
type OptionInfo struct {
	// Quoted values are text and symbols; all others are numbers, truths, or a mix of number
	// and symbol.
	Quoted bool
	// Secret values are never shown in comments.
	Secret bool
	// since is the first version of drbd-utils that knows the option.
	since Version
	// formerMax is the largest number that drbd-utils before version wide take; 0 for
	// the same as later versions.
	formerMax int64
	wide      Version
}

// Take looks an option up; why says for which reason these tools do not take it with a value,
// and is empty where they do.
func (t Tools) Take(s Section, name, value string) (info OptionInfo, why string) {
	info, known := optionTable[s][name]
	switch {
	case reserved[name] != "":
		return info, reserved[name]
	case !known:
		return info, "this version does not know it"
	case !t.Utils.AtLeast(info.since):
		return info, fmt.Sprintf("it needs drbd-utils %s, the node has %s", info.since, t.Utils)
	case info.tooLarge(value, t.Utils):
		return info, fmt.Sprintf("more than %d needs drbd-utils %s, the node has %s", info.formerMax, info.wide, t.Utils)
	}
	return info, ""
}

// Reserved tells whether an option is left to other settings, whatever the version.
func Reserved(name string) bool { return reserved[name] != "" }

// tooLarge tells whether a number is one that the tools do not take yet.
func (i OptionInfo) tooLarge(value string, utils Version) bool {
	if i.formerMax == 0 || utils.AtLeast(i.wide) {
		return false
	}
	digits := strings.TrimRight(value, "skKmMgG")
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || len(value)-len(digits) > 1 {
		return false
	}
	shift := map[string]int64{"": 1, "s": 512, "k": 1 << 10, "m": 1 << 20, "g": 1 << 30}[strings.ToLower(value[len(digits):])]
	return n > i.formerMax/shift
}

var (
	utils933 = Version{9, 33, 0}
	utils934 = Version{9, 34, 0}
)

// optionTable has all options that may be written, by section.
var optionTable = map[Section]map[string]OptionInfo{
	SectionHandlers: quoted("after-resync-target before-resync-target before-resync-source out-of-sync quorum-lost " +
		"fence-peer unfence-peer initial-split-brain local-io-error pri-lost pri-lost-after-sb pri-on-incon-degr split-brain"),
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
			"ping-timeout tcp-cork congestion-fill congestion-extents csums-after-crash-only use-rle socket-check-timeout "+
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

// KnowDiskOption tells whether the tools take an option of the disk section.
func (t Tools) KnowDiskOption(name string) bool {
	info, ok := optionTable[SectionDisk][name]
	return ok && t.Utils.AtLeast(info.since)
}

// reserved are options that the file expresses by other means.
var reserved = map[string]string{
	"diskless": "a replica is made diskless with resource toggle-disk",
	"size":     "use DrbdOptions/ExactSize",
}

// bare are options whose values are written without quotes.
func bare(names string) map[string]OptionInfo { return infos(names, OptionInfo{}) }

func quoted(names string) map[string]OptionInfo { return infos(names, OptionInfo{Quoted: true}) }

func infos(names string, info OptionInfo) map[string]OptionInfo {
	out := map[string]OptionInfo{}
	for n := range strings.FieldsSeq(names) {
		out[n] = info
	}
	return out
}

// buffers are sizes that could be 10 MiB at most before they could be 128 MiB.
func buffers(names string) map[string]OptionInfo {
	return infos(names, OptionInfo{formerMax: 10 << 20, wide: Version{9, 26, 0}})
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
