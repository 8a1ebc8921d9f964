package capability

import (
	"path"
	"strings"
)

// Backing describes the syntax in which the backing storage of a pool is specified.
type Backing struct {
	// Help describes the syntax as a noun phrase, such as "the name of a volume group".
	Help string
	// check returns why a value is invalid, or "" if it is valid. A nil check accepts any value.
	check func(string) string
}

var (
	volumeGroup = Backing{"the name of a volume group", func(b string) string {
		if strings.Contains(b, "/") {
			return "'" + b + "' is not a volume group name"
		}
		return ""
	}}
	thinPool = Backing{"a volume group and a thin pool, as vg/thinpool", func(b string) string {
		if strings.Count(b, "/") != 1 {
			return "'" + b + "' does not name a thin pool"
		}
		return ""
	}}
	dataset   = uncheckedBacking("a zpool or a dataset, as pool/dataset")
	directory = Backing{"an absolute path of a directory", func(b string) string {
		if !path.IsAbs(b) {
			return "'" + b + "' is not an absolute path"
		}
		return ""
	}}
)

func uncheckedBacking(help string) Backing { return Backing{Help: help} }

// CheckBacking returns why backing is not valid for this kind of pool, or "" if it is valid.
func (p Pool) CheckBacking(backing string) string {
	switch {
	case p.Has(Diskless):
		return ""
	case p.Backing.check != nil && p.Backing.check(backing) != "":
		return p.Backing.check(backing)
	case strings.HasPrefix(backing, "-") || strings.ContainsAny(backing, " \t\n"):
		return "'" + backing + "' contains characters that are not allowed in a pool name"
	}
	return ""
}

// SameBacking reports whether a and b refer to the same storage on a node.
func (p Pool) SameBacking(a, b string) bool {
	if path.IsAbs(a) && path.IsAbs(b) {
		a, b = path.Clean(a), path.Clean(b)
	}
	return !p.Has(Diskless) && a == b
}
