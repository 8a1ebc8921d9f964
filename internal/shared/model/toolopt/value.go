package toolopt

import (
	"path"
	"slices"
	"strings"
)

// value is the type of an option's value.
type value struct {
	words string
	ok    func(string) bool
}

func number() *value {
	return &value{"a whole number", func(s string) bool { return s != "" && only(s, isDigit) }}
}

// size is a number with a unit or a percentage, as each tool reads it.
func size() *value {
	return &value{"a size", func(s string) bool {
		return s != "" && isDigit(rune(s[0])) && only(s, func(c rune) bool { return isDigit(c) || isLetter(c) || c == '.' || c == '%' })
	}}
}

func oneOf(words ...string) *value {
	return &value{strings.Join(words, " or "), func(s string) bool { return slices.Contains(words, s) }}
}

// word is a name or a list of names: never a path, and nothing that looks like an option.
func word() *value {
	return &value{"a word of letters, digits and _ . : , + ^ % = @ -", IsWord}
}

// label is any text that is neither a path nor an option.
func label() *value {
	return &value{"text without '/', the first character not '-'", func(s string) bool {
		return s != "" && s[0] != '-' && !strings.Contains(s, "/") && printable(s)
	}}
}

// free is text that the tool takes for nothing but data.
func free() *value { return &value{"text", printable} }

// pairs is a list such as a=1,b,c=2 with known keys.
func pairs(keys ...string) *value {
	return &value{"a list of " + strings.Join(keys, ", ") + ", each with its value", func(s string) bool {
		for p := range strings.SplitSeq(s, ",") {
			key, v, valued := strings.Cut(p, "=")
			if !slices.Contains(keys, key) || valued && !IsWord(v) {
				return false
			}
		}
		return true
	}}
}

// IsWord tells whether a text is a word; it may be empty only as no value at all.
func IsWord(s string) bool {
	return s != "" && s[0] != '-' && only(s, func(c rune) bool { return isDigit(c) || isLetter(c) || strings.ContainsRune("_.:,+^%=@-", c) })
}

func only(s string, ok func(rune) bool) bool {
	return !strings.ContainsFunc(s, func(c rune) bool { return !ok(c) })
}

func isDigit(c rune) bool { return c >= '0' && c <= '9' }

func isLetter(c rune) bool { return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' }

func printable(s string) bool { return !strings.ContainsFunc(s, IsControl) }

// IsControl tells whether a character steers a terminal instead of being shown: the
// control characters of ASCII and of Latin 1.
func IsControl(c rune) bool { return c < ' ' || c >= 0x7f && c < 0xa0 }

// systemDirectories hold what machines run by, below the root directory.
var systemDirectories = []string{"", "bin", "boot", "dev", "etc", "lib", "lib32", "lib64", "libx32", "proc", "root", "run", "sbin", "sys", "usr"}

// SystemDirectory tells whether a path is in a directory that belongs to the operating
// system, where no pool may put its files and nothing may be mounted.
func SystemDirectory(dir string) bool {
	parts := strings.Split(strings.TrimPrefix(path.Clean("/"+dir), "/"), "/")
	return slices.Contains(systemDirectories, parts[0]) ||
		parts[0] == "var" && (len(parts) == 1 || slices.Contains([]string{"run", "spool", "log", "lock"}, parts[1]))
}

// IsKeyword tells whether a text is one word of a device-mapper table.
func IsKeyword(s string) bool {
	return s != "" && only(s, func(c rune) bool { return isDigit(c) || c >= 'a' && c <= 'z' || c == '_' })
}
