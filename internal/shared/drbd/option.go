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
	// Quoted is set for text and symbol values, which are written in quotes. Numbers, booleans and values
	// that may be either a number or a symbol are written without quotes.
	Quoted bool
	// Secret is set if the value must never appear in a comment of the resource file.
	Secret bool
	// since is the first drbd-utils version that supports the option.
	since Version
	// sinceKernel is the first such module version. The tools silently drop an option unknown to the module.
	sinceKernel Version
	// implied is the value that is in effect where the option is not supported, if there is one.
	implied string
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
	case reservedOptions[name] != "":
		return info, reservedOptions[name]
	case !known:
		return info, "this version does not support it"
	case !t.Utils.AtLeast(info.since):
		return info, fmt.Sprintf("it needs drbd-utils %s, the node has %s", info.since, t.Utils)
	case t.Kernel.Known() && !t.Kernel.AtLeast(info.sinceKernel):
		return info, fmt.Sprintf("it needs the DRBD module %s, the node has %s", info.sinceKernel, t.Kernel)
	case info.exceedsLimit(value, t.Utils):
		return info, fmt.Sprintf("a value above %d needs drbd-utils %s, the node has %s",
			info.formerMax, info.raisedIn, t.Utils)
	}
	return info, ""
}

// IsImplied reports whether omitting the option where it is not supported has the same effect as value.
func (i OptionInfo) IsImplied(value string) bool { return i.implied != "" && value == i.implied }

// IsAutomaticVolumeOption reports whether the controller sets a disk option of volume definitions on its own. A volume
// works without them, so a node that does not have one is not at fault.
func IsAutomaticVolumeOption(name string) bool {
	return name == "block-size" || name == "discard-granularity"
}

// CheckOutsideAddress says why these tools cannot be given an outside address, or returns "".
func (t Tools) CheckOutsideAddress() (problem string) {
	if t.Utils.AtLeast(SinceOutsideAddress) {
		return ""
	}
	return fmt.Sprintf("it requires drbd-utils %s, but the node has %s", SinceOutsideAddress, t.Utils)
}

// IsReservedOption reports whether an option is controlled by other settings and cannot be set in any version.
func IsReservedOption(name string) bool { return reservedOptions[name] != "" }

// exceedsLimit reports whether value exceeds the limit of the given drbd-utils version.
func (i OptionInfo) exceedsLimit(value string, utils Version) bool {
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
	kernel926 = Version{9, 2, 6}
	utils926  = Version{9, 26, 0}
	utils933  = Version{9, 33, 0}
	utils934  = Version{9, 34, 0}
)

// optionTable lists all options that may be written to a resource file, by section.
var optionTable = map[Section]map[string]OptionInfo{
	SectionHandlers: quotedOptions("after-resync-target before-resync-target before-resync-source out-of-sync " +
		"quorum-lost " +
		"fence-peer unfence-peer initial-split-brain local-io-error pri-lost pri-lost-after-sb " +
		"pri-on-incon-degr split-brain"),
	SectionOptions: merge(
		quotedOptions("cpu-mask on-no-data-accessible on-no-quorum on-suspended-primary-outdated"),
		unquotedOptions("auto-promote peer-ack-window peer-ack-delay twopc-timeout twopc-retry-timeout "+
			"auto-promote-timeout "+
			"max-io-depth quorum quorum-minimum-redundancy"),
		optionsWithInfo("drbd8-api-compatibility", OptionInfo{since: utils933, implied: "no"}),
	),
	SectionNet: merge(
		quotedOptions("transport protocol cram-hmac-alg after-sb-0pri after-sb-1pri after-sb-2pri rr-conflict "+
			"data-integrity-alg on-congestion csums-alg verify-alg fencing"),
		bufferSizeOptions("sndbuf-size rcvbuf-size"),
		unquotedOptions("timeout max-epoch-size connect-int ping-int ko-count allow-two-primaries always-asbp "+
			"ping-timeout tcp-cork congestion-fill congestion-extents csums-after-crash-only use-rle "+
			"socket-check-timeout "+
			"max-buffers allow-remote-read"),
		map[string]OptionInfo{"shared-secret": {Quoted: true, Secret: true}},
		withMinVersion(utils926, unquotedOptions("rdma-ctrl-rcvbuf-size rdma-ctrl-sndbuf-size")),
		optionsWithInfo("load-balance-paths tls", OptionInfo{since: utils926, sinceKernel: kernel926, implied: "no"}),
		optionsWithInfo("tls-keyring tls-privkey tls-certificate",
			OptionInfo{Quoted: true, since: utils926, sinceKernel: kernel926}),
	),
	SectionDisk: merge(
		quotedOptions("on-io-error resync-after read-balancing"),
		unquotedOptions("disk-barrier disk-flushes disk-drain md-flushes al-extents al-updates "+
			"discard-zeroes-if-aligned "+
			"disable-write-same disk-timeout rs-discard-granularity"),
		withMinVersion(Version{9, 24, 0}, unquotedOptions("block-size max-bio-size")),
		optionsWithInfo("discard-granularity", OptionInfo{since: utils934, sinceKernel: Version{9, 3, 1}}),
	),
	SectionPeerDevice: merge(
		unquotedOptions("bitmap resync-rate c-plan-ahead c-delay-target c-fill-target c-max-rate c-min-rate"),
		// Where the tools cannot turn it off, the satellite does.
		optionsWithInfo(ResyncWithoutReplication,
			OptionInfo{since: Version{9, 32, 0}, sinceKernel: branch93, implied: "no"}),
		optionsWithInfo("peer-tiebreaker",
			OptionInfo{since: SinceTiebreaker.Utils, sinceKernel: SinceTiebreaker.Kernel, implied: "yes"}),
	),
}

// SupportsDiskOption reports whether the tools support an option of the disk section.
func (t Tools) SupportsDiskOption(name string) bool {
	info, ok := optionTable[SectionDisk][name]
	return ok && t.Utils.AtLeast(info.since)
}

// reservedOptions maps the options that are controlled by other settings to advice for the user.
var reservedOptions = map[string]string{
	"diskless": "use resource toggle-disk to make a replica diskless",
	"size":     "use DrbdOptions/ExactSize",
}

// unquotedOptions returns options whose values are written without quotes.
func unquotedOptions(names string) map[string]OptionInfo { return optionsWithInfo(names, OptionInfo{}) }

func quotedOptions(names string) map[string]OptionInfo {
	return optionsWithInfo(names, OptionInfo{Quoted: true})
}

func optionsWithInfo(names string, info OptionInfo) map[string]OptionInfo {
	out := map[string]OptionInfo{}
	for n := range strings.FieldsSeq(names) {
		out[n] = info
	}
	return out
}

// bufferSizeOptions returns buffer size options, whose limit was raised from 10 MiB to 128 MiB.
func bufferSizeOptions(names string) map[string]OptionInfo {
	return optionsWithInfo(names, OptionInfo{formerMax: 10 << 20, raisedIn: utils926})
}

func withMinVersion(v Version, in map[string]OptionInfo) map[string]OptionInfo {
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
