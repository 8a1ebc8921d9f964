package name

import (
	"strconv"
	"strings"
	"unicode"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

const (
	minHostNameLength    = 2
	maxHostNameLength    = 255
	maxHostLabelLength   = 63
	hostNameRequirements = "2 to 255 letters, digits, '-' and '.' that form a valid host name: " +
		"each label has 1 to 63 characters and neither starts nor ends with '-'"
	maxFilePathBytes = 1024
)

// CheckNode validates the name of a node.
func CheckNode(s string) *apierror.Error {
	return checkHost(v1.FailInvalidNodeName, "node name", "name", "node-1.example.com", s)
}

// CheckRemote validates the name of a remote.
func CheckRemote(s string) *apierror.Error {
	return checkHost(v1.FailInvalidRemoteName, "remote name", "remote_name", "backup-site", s)
}

// CheckSchedule validates the name of a schedule.
func CheckSchedule(s string) *apierror.Error {
	return checkHost(v1.FailInvalidScheduleName, "schedule name", "schedule_name", "nightly", s)
}

// checkHost validates a name that must follow the rules for host names.
func checkHost(code v1.Code, kind, field, example, s string) *apierror.Error {
	if reason := hostNameProblem(s); reason != "" {
		return invalidName(code, kind, field, s, reason, hostNameRequirements, example)
	}
	return nil
}

func hostNameProblem(s string) string {
	switch {
	case s == "":
		return "it is empty"
	case len(s) < minHostNameLength:
		return "it is shorter than 2 characters"
	case len(s) > maxHostNameLength:
		return "it is longer than 255 characters"
	}
	for _, c := range s {
		alphanumeric := isLetter(c) || isDigit(c)
		if !alphanumeric && c != '-' && c != '.' {
			return "it contains " + quote(c)
		}
	}
	for part := range strings.SplitSeq(s, ".") {
		switch {
		case part == "" && strings.HasPrefix(s, "."):
			return "it starts with '.'"
		case part == "" && strings.HasSuffix(s, "."):
			return "it ends with '.'"
		case part == "":
			return "it has two dots in a row"
		case len(part) > maxHostLabelLength:
			return "the part '" + part[:20] + "…' is longer than 63 characters"
		case part[0] == '-':
			return "the part '" + part + "' starts with '-'"
		case part[len(part)-1] == '-':
			return "the part '" + part + "' ends with '-'"
		}
	}
	return ""
}

// CheckExternalFile validates the path of an external file.
func CheckExternalFile(s string) *apierror.Error {
	reason := ""
	switch {
	case s == "":
		reason = "it is empty"
	case len(s) > maxFilePathBytes:
		reason = "it is longer than 1024 bytes"
	case s[0] != '/':
		reason = "it does not start with '/'"
	case strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }):
		reason = "it contains a character that cannot be printed"
	case s == "/" || strings.HasSuffix(s, "/"):
		reason = "it ends with '/', so it names a directory"
	}
	if reason == "" {
		for part := range strings.SplitSeq(s[1:], "/") {
			if part == "" {
				reason = "it contains '//', so that one file would have two names"
			}
			if part == ".." || part == "." {
				reason = "it contains the part '" + part + "'"
			}
		}
	}
	if reason == "" {
		return nil
	}
	return invalidName(v1.FailInvalidExternalFileName, "external file name", "path", s, reason,
		"the absolute path of a file without '.' and '..' parts, at most 1024 bytes long", "/etc/example/app.conf")
}

// formatCount formats n followed by noun, in the plural unless n is 1. If noun is empty, it returns only the
// number.
func formatCount(n int, noun string) string {
	out := strconv.Itoa(n)
	switch {
	case noun == "":
		return out
	case n == 1:
		return out + " " + noun
	}
	return out + " " + noun + "s"
}
