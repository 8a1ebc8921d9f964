package drbd

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// complaints are what DRBD's tools say when something is refused, and what it
// means. The first that fits counts.
var complaints = []struct {
	words   string
	code    v1.Code
	message string
	fix     string
}{
	{"Minor or volume exists already", v1.FailInvalidMinorNumber, "DRBD has a device with this minor number already.",
		"See with drbdsetup status which resource has it; a leftover of a killed process may need a restart of the node."},
	{"held open by someone", v1.FailInUse, "The DRBD device is in use.", "Unmount it or stop what uses it."},
	{"Device size would be truncated", v1.FailInvalidVolumeSize, "The device holds a file system that leaves no space for DRBD's metadata.",
		"Use external metadata (StorPoolNameDrbdMeta), or shrink the file system first."},
	{"That's not enough", v1.FailInvalidVolumeSize, "The device is too small for DRBD's metadata.", "Use a larger volume."},
	{"refused by peer node", v1.FailInUse, "The resource is in use on another node that has no other access to its data.",
		"Unmount it there or stop what uses it, or give another node the data first; the node tries again."},
	{"Need access to UpToDate data", v1.FailInvalidResourceState, "No replica with up-to-date data can be reached.",
		"Bring a node with up-to-date data back."},
	{"Failure: (150)", v1.FailInvalidResourceState,
		"DRBD does not attach a disk that may be older than the data seen on this node.",
		"Close the device: stop its users and unmount it, " +
			"after 'drbdsetup secondary RESOURCE --force=yes' if writes hang. " +
			"Attach the disks of the other replicas too; the satellite retries."},
	{"not defined in your config", v1.FailInvalidConfig, "The resource file does not fit this host.",
		"Compare the host name that the file has with that of uname -n; it must not change while resources exist."},
	{"Parse error", v1.FailInvalidConfig, "DRBD's tools cannot read the resource file.", "Look at the details: a property may have a value that they do not know."},
	{"ambiguous inheritance", v1.FailInvalidConfig, "DRBD's tools find contradicting values in the resource file.", "Remove common sections from /etc/drbd.d."},
	{"conflicting use of", v1.FailInvalidConfig, "Two resources on this node use the same address or device.", "Look at the details for both."},
	{"No valid meta data found", v1.FailInvalidResourceState, "The lower device has no DRBD metadata.", "Find out who has overwritten it."},
	{"Is the module loaded", v1.FailSatelliteDoesNotSupportLayer, "DRBD's kernel module is not loaded.", "Run modprobe drbd."},
}

// Explain turns a complaint of DRBD's tools into a fault with cause and
// correction. It answers for every failed command, so that what the tools print
// never goes on without Redact.
func Explain(c hostio.Cmd, r hostio.Result) error {
	said := Redact(strings.TrimSpace(string(r.Stderr) + "\n" + string(r.Stdout)))
	for _, k := range complaints {
		if strings.Contains(said, k.words) {
			return apierror.New(k.code, "%s", k.message).Because("%s said: %s", c.Argv[0], lineWith(said, k.words)).Fix("%s", k.fix).Detail("%s", said)
		}
	}
	f := apierror.New(v1.FailUnknownError, "%s failed.", c.Argv[0]).
		Because("exit code %d: %s", r.ExitCode, toolReason(said))
	if m := refusal.FindStringSubmatch(said); m != nil {
		f = apierror.New(v1.FailUnknownError, "DRBD refused the change: %s.", strings.TrimSuffix(brief(m[2]), ".")).
			Because("kernel error %s in %s%s", m[1], failedCommand(c, said), kernelInfo(said))
	}
	return f.Fix("Look at the details and at the kernel's log (dmesg); the node tries again.").Detail("%s", said)
}

var (
	// refusal matches the kernel's error code and its text.
	refusal = regexp.MustCompile(`(?:Failure|State change failed): \((-?[0-9]+)\) (.+)`)
	// terminated matches the line in which drbdadm names the command that failed, but not the reason.
	terminated = regexp.MustCompile(`(?m)^Command '(\S+(?: \S+)?).*' terminated with exit code.*$`)
)

// failedCommand names the command that the kernel has refused, without its arguments.
func failedCommand(c hostio.Cmd, said string) string {
	if m := terminated.FindStringSubmatch(said); m != nil {
		return m[1]
	}
	return c.Argv[0]
}

// kernelInfo is the explanation that the kernel adds to some errors; empty for none.
func kernelInfo(said string) string {
	_, info, found := strings.Cut(said, "additional info from kernel:\n")
	if !found {
		return ""
	}
	line, _, _ := strings.Cut(info, "\n")
	return ": " + brief(line)
}

// toolReason is the last line of a tool's output that gives a reason.
func toolReason(said string) string {
	return brief(lastLine(cmp.Or(strings.TrimSpace(terminated.ReplaceAllString(said, "")), said)))
}

func lineWith(text, words string) string {
	for l := range strings.Lines(text) {
		if strings.Contains(l, words) {
			return brief(strings.TrimSpace(l))
		}
	}
	return words
}

func lastLine(text string) string {
	if i := strings.LastIndexByte(text, '\n'); i >= 0 {
		return strings.TrimSpace(text[i+1:])
	}
	return text
}
