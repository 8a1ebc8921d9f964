package name

import (
	"strings"
	"unicode"
	"unicode/utf8"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// syntax defines the valid names of one kind of object: their length in bytes and the characters that are
// allowed in addition to ASCII letters and digits.
type syntax struct {
	code       v1.Code
	kind       string
	field      string
	min, max   int
	firstChars string
	digitFirst bool
	otherChars string
	reserved   []string
	example    string
}

// MaxSnapshotLength is the maximum length of a snapshot name, in characters.
const MaxSnapshotLength = 48

var (
	resourceSyntax = syntax{code: v1.FailInvalidResourceName, kind: "resource name", field: "name", min: 2, max: 48,
		firstChars: "_", otherChars: "_-", reserved: []string{"all", "proxy"}, example: "web-data"}
	groupSyntax = syntax{
		code:       v1.FailInvalidResourceGroupName,
		kind:       "resource group name",
		field:      "name",
		min:        2,
		max:        48,
		firstChars: "_",
		otherChars: "_-",
		example:    "fast-group",
	}
	snapshotSyntax = syntax{
		code:       v1.FailInvalidSnapshotName,
		kind:       "snapshot name",
		field:      "name",
		min:        2,
		max:        MaxSnapshotLength,
		firstChars: "_",
		otherChars: "_-",
		example:    "before-upgrade",
	}
	keyValueSyntax = syntax{code: v1.FailInvalidKVSName, kind: "key-value store name", field: "name", min: 2, max: 48,
		firstChars: "_", otherChars: "_-", example: "my-settings"}
	poolSyntax = syntax{
		code:       v1.FailInvalidStoragePoolName,
		kind:       "storage pool name",
		field:      "storage_pool_name",
		min:        3,
		max:        48,
		firstChars: "_",
		otherChars: "_-",
		example:    "ssd-pool",
	}
	netInterfaceSyntax = syntax{code: v1.FailInvalidNetName, kind: "net interface name", field: "name", min: 3, max: 32,
		firstChars: "_", digitFirst: true, otherChars: "_-", example: "default"}
	sharedSpaceSyntax = syntax{
		code:       v1.FailInvalidFreeSpaceMgrName,
		kind:       "shared space name",
		field:      "shared_space",
		min:        1,
		max:        48,
		firstChars: "_",
		digitFirst: true,
		otherChars: "_-.",
		example:    "san-1",
	}
)

// CheckResource validates the name of a resource definition.
func CheckResource(s string) *apierror.Error { return resourceSyntax.check(s) }

// CheckResourceGroup validates the name of a resource group.
func CheckResourceGroup(s string) *apierror.Error { return groupSyntax.check(s) }

// CheckSnapshot validates the name of a snapshot.
func CheckSnapshot(s string) *apierror.Error { return snapshotSyntax.check(s) }

// CheckKeyValueStore validates the name of a key-value store.
func CheckKeyValueStore(s string) *apierror.Error { return keyValueSyntax.check(s) }

// CheckStoragePool validates the name of a storage pool.
func CheckStoragePool(s string) *apierror.Error { return poolSyntax.check(s) }

// CheckNetInterface validates the name of a network interface.
func CheckNetInterface(s string) *apierror.Error { return netInterfaceSyntax.check(s) }

// CheckSharedSpace validates the name of storage that is shared by several nodes.
func CheckSharedSpace(s string) *apierror.Error { return sharedSpaceSyntax.check(s) }

func (r *syntax) check(s string) *apierror.Error {
	if reason := r.problem(s); reason != "" {
		return invalidName(r.code, r.kind, r.field, s, reason, r.requirements(), r.example)
	}
	return nil
}

// problem returns why s is invalid, or "" if it is valid.
func (r *syntax) problem(s string) string {
	switch {
	case s == "":
		return "it is empty"
	case len(s) < r.min:
		return "it is shorter than " + formatCount(r.min, "character")
	case len(s) > r.max:
		return "it is longer than " + formatCount(r.max, "character")
	}
	hasLetter := false
	for i, c := range s {
		switch {
		case isLetter(c):
			hasLetter = true
		case isDigit(c):
			if i == 0 && !r.digitFirst {
				return "it starts with the digit " + quote(c)
			}
		case i == 0 && !strings.ContainsRune(r.firstChars, c):
			return "it starts with " + quote(c)
		case !strings.ContainsRune(r.otherChars, c):
			return "it contains " + quote(c)
		}
	}
	if !hasLetter {
		return "it has no letter"
	}
	for _, word := range r.reserved {
		if strings.EqualFold(s, word) {
			return "the name is reserved"
		}
	}
	return ""
}

func (r *syntax) requirements() string {
	first := "a letter or '_'"
	if r.digitFirst {
		first = "a letter, a digit or '_'"
	}
	others := make([]string, 0, len(r.otherChars))
	for _, c := range r.otherChars {
		others = append(others, "'"+string(c)+"'")
	}
	length := formatCount(r.min, "") + " to " + formatCount(r.max, "character")
	return "a name of " + length + " (letters, digits, " + strings.Join(others, ", ") + ") that starts with " + first +
		" and contains at least one letter"
}

// invalidName returns the error for an invalid name of any kind.
func invalidName(code v1.Code, kind, field, s, reason, requirements, example string) *apierror.Error {
	return apierror.New(code, "'%s' is not a valid %s.", printable(s), kind).
		Because("field '%s': %s", field, reason).
		Fix("Use %s, such as '%s'.", requirements, example)
}

// printable truncates s and replaces unprintable characters, so that arbitrary input can be quoted in a
// message.
func printable(s string) string {
	const limit = 80
	clean := strings.Map(func(c rune) rune {
		if c == utf8.RuneError || !unicode.IsPrint(c) {
			return '?'
		}
		return c
	}, s)
	if n := []rune(clean); len(n) > limit {
		return string(n[:limit]) + "…"
	}
	return clean
}

func quote(c rune) string {
	if c == ' ' {
		return "a space"
	}
	if c == utf8.RuneError || !unicode.IsPrint(c) {
		return "a character that cannot be printed"
	}
	return "'" + string(c) + "'"
}

func isLetter(c rune) bool {
	lower := c >= 'a' && c <= 'z'
	upper := c >= 'A' && c <= 'Z'
	return lower || upper
}

func isDigit(c rune) bool { return c >= '0' && c <= '9' }
