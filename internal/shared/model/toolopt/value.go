package toolopt

import (
	"path"
	"slices"
	"strings"
)

// valueType is the type of an option's value.
type valueType struct {
	description string
	valid       func(string) bool
}

func number() *valueType {
	return &valueType{"a non-negative integer", func(s string) bool { return s != "" && allRunes(s, isDigit) }}
}

// size accepts a number with a unit or a percentage. The tool interprets the unit.
func size() *valueType {
	return &valueType{"a size", func(s string) bool {
		return s != "" && isDigit(rune(s[0])) && allRunes(s, func(c rune) bool {
			return isDigit(c) || isLetter(c) || strings.ContainsRune(".%", c)
		})
	}}
}

func oneOf(words ...string) *valueType {
	return &valueType{strings.Join(words, " or "), func(s string) bool { return slices.Contains(words, s) }}
}

// word accepts a name or a list of names, but neither a path nor anything that looks like an option.
func word() *valueType {
	return &valueType{"a word of letters, digits and _ . : , + ^ % = @ -", IsWord}
}

// label accepts any text that is neither a path nor an option.
func label() *valueType {
	return &valueType{"text that contains no '/' and does not start with '-'", func(s string) bool {
		if s == "" || s[0] == '-' {
			return false
		}
		return !strings.Contains(s, "/") && isPrintable(s)
	}}
}

// anyText accepts any printable text. It is for values that the tool treats purely as data.
func anyText() *valueType { return &valueType{"text", isPrintable} }

// pairs accepts a list such as a=1,b,c=2 whose keys are among the given keys.
func pairs(keys ...string) *valueType {
	description := "a comma-separated list of KEY=VALUE pairs with the keys " + strings.Join(keys, ", ")
	return &valueType{description, func(s string) bool {
		for p := range strings.SplitSeq(s, ",") {
			key, v, hasValue := strings.Cut(p, "=")
			if !slices.Contains(keys, key) || (hasValue && !IsWord(v)) {
				return false
			}
		}
		return true
	}}
}

// IsWord reports whether s is a non-empty plain word that does not start with '-'.
func IsWord(s string) bool {
	return s != "" && s[0] != '-' && allRunes(s, func(c rune) bool {
		return isDigit(c) || isLetter(c) || strings.ContainsRune("_.:,+^%=@-", c)
	})
}

func allRunes(s string, ok func(rune) bool) bool {
	return !strings.ContainsFunc(s, func(c rune) bool { return !ok(c) })
}

func isDigit(c rune) bool { return c >= '0' && c <= '9' }

func isLower(c rune) bool  { return c >= 'a' && c <= 'z' }
func isLetter(c rune) bool { return isLower(c) || (c >= 'A' && c <= 'Z') }

func isPrintable(s string) bool { return !strings.ContainsFunc(s, IsControl) }

// IsControl reports whether c is an ASCII or Latin-1 control character, which a terminal would interpret
// instead of displaying it.
func IsControl(c rune) bool { return c < ' ' || (c >= 0x7f && c < 0xa0) }

// systemDirectories lists the top-level directories of the operating system. The empty name is the root
// directory itself.
var systemDirectories = []string{"", "bin", "boot", "dev", "etc", "lib", "lib32", "lib64", "libx32", "proc", "root",
	"run", "sbin", "sys", "usr"}

// IsInSystemDirectory reports whether a path is a directory of the operating system or is below one. Pools
// must not store files there, and nothing may be mounted there.
func IsInSystemDirectory(dir string) bool {
	parts := strings.Split(strings.TrimPrefix(path.Clean("/"+dir), "/"), "/")
	if slices.Contains(systemDirectories, parts[0]) {
		return true
	}
	return parts[0] == "var" && (len(parts) == 1 || slices.Contains([]string{"run", "spool", "log", "lock"}, parts[1]))
}

// IsDeviceMapperKeyword reports whether s is a valid keyword in a device-mapper table.
func IsDeviceMapperKeyword(s string) bool {
	return s != "" && allRunes(s, func(c rune) bool { return isDigit(c) || isLower(c) || c == '_' })
}
