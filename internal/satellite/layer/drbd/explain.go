package drbd

import (
	"cmp"
	"regexp"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// knownErrors maps error output of the DRBD tools to explanations. The first match wins.
var knownErrors = []struct {
	match   string
	code    v1.Code
	message string
	fix     string
}{
	{"Minor or volume exists already", v1.FailInvalidMinorNumber,
		"A DRBD device with this minor number already exists.",
		"Run drbdsetup status to find the resource that uses it. A device left over from a killed process may " +
			"require a reboot of the node."},
	{"held open by someone", v1.FailInUse, "The DRBD device is in use.",
		"Unmount it or stop the processes that use it."},
	{"Device size would be truncated", v1.FailInvalidVolumeSize,
		"The file system on the device leaves no space for the DRBD metadata.",
		"Use external metadata (StorPoolNameDrbdMeta), or shrink the file system first."},
	{"That's not enough", v1.FailInvalidVolumeSize, "The device is too small for the DRBD metadata.",
		"Use a larger volume."},
	{"refused by peer node", v1.FailInUse,
		"The resource is in use on another node that has no other access to the data.",
		"Unmount it or stop its users on that node, or first sync the data to another node. " +
			"The satellite retries automatically."},
	{"Need access to UpToDate data", v1.FailInvalidResourceState, "No UpToDate replica is reachable.",
		"Bring a node with UpToDate data back online."},
	{"Failure: (150)", v1.FailInvalidResourceState,
		"DRBD refuses to attach a disk that may be older than the data that this node has already exposed.",
		"Close the device: stop its users and unmount it. If writes hang, first run 'drbdsetup secondary RESOURCE " +
			"--force=yes'. Also attach the disks of the other replicas. The satellite retries automatically."},
	{"not defined in your config", v1.FailInvalidConfig, "The resource file does not match this host.",
		"Compare the host name in the file with the output of uname -n. " +
			"The host name must not change while resources exist."},
	{"Parse error", v1.FailInvalidConfig, "The DRBD tools cannot parse the resource file.",
		"See the details. A property may have a value that the tools do not support."},
	{"ambiguous inheritance", v1.FailInvalidConfig, "The DRBD tools found conflicting values in the resource file.",
		"Remove common sections from /etc/drbd.d."},
	{"conflicting use of", v1.FailInvalidConfig, "Two resources on this node use the same address or device.",
		"See the details for the names of both resources."},
	{"No valid meta data found", v1.FailInvalidResourceState, "The backing device has no DRBD metadata.",
		"Find out what overwrote the metadata."},
	{"Is the module loaded", v1.FailSatelliteDoesNotSupportLayer, "The DRBD kernel module is not loaded.",
		"Run modprobe drbd."},
}

// Explain converts the error output of a DRBD tool into an error with a cause and a correction. It returns an
// error for every failed command, so that tool output is never passed on without Redact.
func Explain(c hostio.Cmd, r hostio.Result) error {
	output := Redact(strings.TrimSpace(string(r.Stderr) + "\n" + string(r.Stdout)))
	for _, k := range knownErrors {
		if strings.Contains(output, k.match) {
			return apierror.New(k.code, "%s", k.message).Because("%s reported: %s",
				c.Argv[0], lineContaining(output, k.match)).Fix("%s", k.fix).Detail("%s", output)
		}
	}
	f := apierror.New(v1.FailUnknownError, "%s failed.", c.Argv[0]).
		Because("exit code %d: %s", r.ExitCode, toolReason(output))
	if m := kernelErrorPattern.FindStringSubmatch(output); m != nil {
		f = apierror.New(v1.FailUnknownError, "DRBD rejected the change: %s.",
			strings.TrimSuffix(abbreviate(m[2]), ".")).
			Because("kernel error %s in %s%s", m[1], failedCommand(c, output), kernelInfo(output))
	}
	return f.Fix("See the details and the kernel log (dmesg). The satellite retries automatically.").
		Detail("%s", output)
}

var (
	// kernelErrorPattern matches the kernel's error code and its text.
	kernelErrorPattern = regexp.MustCompile(`(?:Failure|State change failed): \((-?[0-9]+)\) (.+)`)
	// terminatedPattern matches the line in which drbdadm names the failed command without giving a reason.
	terminatedPattern = regexp.MustCompile(`(?m)^Command '(\S+(?: \S+)?).*' terminated with exit code.*$`)
)

// failedCommand returns the command that the kernel rejected, without its arguments.
func failedCommand(c hostio.Cmd, output string) string {
	if m := terminatedPattern.FindStringSubmatch(output); m != nil {
		return m[1]
	}
	return c.Argv[0]
}

// kernelInfo returns the explanation that the kernel adds to some errors, or "" if there is none.
func kernelInfo(output string) string {
	_, info, found := strings.Cut(output, "additional info from kernel:\n")
	if !found {
		return ""
	}
	line, _, _ := strings.Cut(info, "\n")
	return ": " + abbreviate(line)
}

// toolReason returns the last line of a tool's output that states a reason.
func toolReason(output string) string {
	return abbreviate(lastLine(cmp.Or(strings.TrimSpace(terminatedPattern.ReplaceAllString(output, "")), output)))
}

func lineContaining(text, substr string) string {
	for l := range strings.Lines(text) {
		if strings.Contains(l, substr) {
			return abbreviate(strings.TrimSpace(l))
		}
	}
	return substr
}

func lastLine(text string) string {
	if i := strings.LastIndexByte(text, '\n'); i >= 0 {
		return strings.TrimSpace(text[i+1:])
	}
	return text
}
