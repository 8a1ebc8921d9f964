package cli

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Section is a section of the DRBD configuration, as it appears in property keys.
type Section string

// The DRBD configuration sections.
const (
	SectionDisk     Section = "Disk"
	SectionPeer     Section = "PeerDevice"
	SectionNet      Section = "Net"
	SectionResource Section = "Resource"
	SectionHandlers Section = "Handlers"
)

// AllSections lists the sections that can be set on resource definitions, resource groups and the controller.
var AllSections = []Section{SectionDisk, SectionPeer, SectionNet, SectionResource, SectionHandlers}

// DRBDOption describes a DRBD option.
type DRBDOption struct {
	Section Section
	Name    string
	// Choices and the range from Min to Max restrict the value. Without either, the value is free text.
	Choices  []string
	Min, Max int64
	Numeric  bool
	// Unit is the unit in which DRBD measures the option.
	Unit string
}

// Flag returns the option's name on the command line.
func (o DRBDOption) Flag() string {
	switch {
	case o.Section == SectionHandlers:
		return "handler-" + o.Name
	case o.Name == "timeout":
		return "drbd-timeout" // --timeout is a global option
	default:
		return o.Name
	}
}

// Key returns the option's property key.
func (o DRBDOption) Key() string { return "DrbdOptions/" + string(o.Section) + "/" + o.Name }

// DRBDOptions returns the drbd-options or drbd-peer-options command of an object. The positional arguments
// identify the object, and modify sends the change.
func DRBDOptions(name, alias string, object []Positional, sections []Section,
	modify func(context.Context, *Call, *client.Client, PropsPatch) (*client.Reply, error)) *Command {
	return &Command{
		Name: name, Aliases: []string{alias},
		Short: "Sets DRBD options; --unset-OPTION removes an option.",
		Args: func(s *args.Spec) {
			declarePositionals(s, object)
			for _, o := range drbdOptions() {
				if slices.Contains(sections, o.Section) {
					o.declare(s)
				}
			}
			s.Opt("--timeout", "refused, because it could be taken for DRBD's option").Hide()
		},
		Run: func(ctx context.Context, c *Call) error {
			if c.Args.Given("timeout") {
				return Usagef("Error: --timeout is ambiguous here. Use --drbd-timeout for DRBD's option, " +
					"or put --timeout before the command to limit the wait for a response.")
			}
			patch, err := drbdPatch(c, sections)
			if err != nil {
				return err
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(modify(ctx, c, api, patch))
		},
	}
}

func (o DRBDOption) declare(s *args.Spec) {
	a := s.Opt("--"+o.Flag(), strings.TrimSpace("DRBD section "+strings.ToLower(string(o.Section))+" "+o.unitHelp()))
	if len(o.Choices) > 0 {
		a.Choose(o.Choices...)
		if o.Numeric {
			a.Range(o.Min, o.Max)
		}
	}
	s.Flag("--unset-"+o.Flag(), "remove the option").Hide()
}

func (o DRBDOption) unitHelp() string {
	if !o.Numeric {
		return ""
	}
	text := fmt.Sprintf("%d to %d", o.Min, o.Max)
	if o.Unit != "" {
		text += ", in " + o.Unit
	}
	return text
}

func drbdPatch(c *Call, sections []Section) (PropsPatch, error) {
	p := PropsPatch{Override: map[string]string{}}
	for _, o := range drbdOptions() {
		if !slices.Contains(sections, o.Section) {
			continue
		}
		set, unset := c.Args.Given(o.Flag()), c.Args.Given("unset-"+o.Flag())
		switch {
		case set && unset:
			return p, Usagef("Error: You are not allowed to set and unset %s at the same time!", o.Flag())
		case set:
			v, err := o.parseValue(c.Args.Str(o.Flag()))
			if err != nil {
				return p, err
			}
			p.Override[o.Key()] = v
		case unset:
			p.Delete = append(p.Delete, o.Key())
		}
	}
	return p, nil
}

// parseValue validates a value and converts it to DRBD's unit. Sizes and rates accept a unit suffix. Without
// a suffix they are in bytes, regardless of the unit that DRBD uses.
func (o DRBDOption) parseValue(text string) (string, error) {
	if !o.Numeric || slices.Contains(o.Choices, text) {
		return text, nil
	}
	v, err := o.parseNumber(text)
	if err != nil {
		return "", err
	}
	if v < o.Min || v > o.Max {
		return "", Usagef("Error: --%s: %s is not in the range [%d..%d]%s",
			o.Flag(), text, o.Min, o.Max, strings.TrimRight(" "+o.Unit, " "))
	}
	return strconv.FormatInt(v, 10), nil
}

// unitSize returns the size of the option's unit in bytes.
func (o DRBDOption) unitSize() int64 {
	switch o.Unit {
	case unitKiBps:
		return 1024
	case unitSectors:
		return 512
	default:
		return 1
	}
}

func (o DRBDOption) parseNumber(text string) (int64, error) {
	number, suffix := splitNumber(text)
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		return 0, Usagef("Error: --%s: '%s' is not a number", o.Flag(), text)
	}
	per, ok := bytesPerUnit[strings.ToUpper(strings.TrimSuffix(suffix, "/s"))]
	switch {
	case suffix == "":
		per = 1
	case !ok || !o.acceptsSizeSuffix():
		return 0, Usagef("Error: --%s: '%s': invalid unit for this option", o.Flag(), text)
	}
	if n > math.MaxInt64/per {
		return 0, Usagef("Error: --%s: %s is too large", o.Flag(), text)
	}
	v := n * per / o.unitSize()
	if v == 0 && n > 0 {
		return 0, Usagef("Error: --%s: %s would be rounded down to 0 %s; a number without a unit is in bytes, "+
			"so use a value such as %sK", o.Flag(), text, o.Unit, number)
	}
	return v, nil
}

// acceptsSizeSuffix reports whether the value accepts a size suffix.
func (o DRBDOption) acceptsSizeSuffix() bool {
	return slices.Contains([]string{unitBytes, unitKiBps, unitSectors, ""}, o.Unit)
}
