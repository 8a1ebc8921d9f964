package capability

import (
	"path"
	"strings"
)

// Backing is how it is written what a pool is made of.
type Backing struct {
	// Help says it for a sentence: the name of a volume group.
	Help string
	// wrong says why a text is none; nil finds nothing.
	wrong func(string) string
}

var (
	volumeGroup = Backing{"the name of a volume group", func(b string) string {
		if strings.Contains(b, "/") {
			return "'" + b + "' is no volume group name"
		}
		return ""
	}}
	thinPool = Backing{"a volume group and a thin pool, as vg/thinpool", func(b string) string {
		if strings.Count(b, "/") != 1 {
			return "'" + b + "' names no thin pool"
		}
		return ""
	}}
	dataset   = named("a zpool or a dataset, as pool/dataset")
	directory = Backing{"an absolute path of a directory", func(b string) string {
		if !path.IsAbs(b) {
			return "'" + b + "' is no absolute path"
		}
		return ""
	}}
)

func named(help string) Backing { return Backing{Help: help} }

// Wrong says why a text does not tell what a pool of a kind is made of; empty where it does.
func (p Pool) Wrong(backing string) string {
	switch {
	case p.Has(Diskless):
		return ""
	case p.Backing.wrong != nil && p.Backing.wrong(backing) != "":
		return p.Backing.wrong(backing)
	case strings.HasPrefix(backing, "-") || strings.ContainsAny(backing, " \t\n"):
		return "'" + backing + "' has characters that no pool name has"
	}
	return ""
}

// Same tells whether two texts name the same storage of a node.
func (p Pool) Same(a, b string) bool {
	if path.IsAbs(a) && path.IsAbs(b) {
		a, b = path.Clean(a), path.Clean(b)
	}
	return !p.Has(Diskless) && a == b
}
