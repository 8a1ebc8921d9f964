package cli

import (
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Units of DRBD options, as they appear in help texts and errors.
const (
	unitBytes   = "bytes"
	unitKiBps   = "KiB/s"
	unitSectors = "sectors of 512 bytes"
	unitTenths  = "tenths of a second"
)

// drbdOptions returns all DRBD options from the property catalog, sorted by section and then by name.
func drbdOptions() []DRBDOption {
	var options []DRBDOption
	keys := prop.Keys(prop.Controller)
	for _, section := range AllSections {
		for _, key := range keys {
			if name, ok := strings.CutPrefix(key, "DrbdOptions/"+string(section)+"/"); ok {
				p, _ := prop.Find(prop.Controller, key)
				options = append(options, newDRBDOption(section, name, p))
			}
		}
	}
	return options
}

func newDRBDOption(section Section, name string, p *prop.Property) DRBDOption {
	o := DRBDOption{Section: section, Name: name, Choices: p.Constraint.Symbols}
	switch p.Constraint.Kind {
	case prop.KindYesNo:
		o.Choices = []string{"yes", "no"}
	case prop.KindRange, prop.KindNumberOrSymbols:
		o.Numeric, o.Min, o.Max, o.Unit = true, p.Constraint.Min, p.Constraint.Max, drbdUnit(p)
	}
	return o
}

// drbdUnit returns the unit of a numeric property's range.
func drbdUnit(p *prop.Property) string {
	switch {
	case p.Constraint.Scale == 'k':
		return unitKiBps
	case p.Constraint.Scale == 's':
		return unitSectors
	case p.Unit == "1/10 seconds":
		return unitTenths
	}
	return p.Unit
}
