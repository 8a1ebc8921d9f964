package cli

import (
	"context"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Positional is the name and help text of a positional argument.
type Positional struct{ Name, Help string }

// Pos returns a Positional.
func Pos(name, help string) Positional { return Positional{name, help} }

func declarePositionals(s *args.Spec, list []Positional) {
	for _, p := range list {
		s.Pos(p.Name, p.Help)
	}
}

// PropsPatch is a set of property changes.
type PropsPatch struct {
	Override map[string]string
	Delete   []string
}

// SetProperty returns the set-property command of an object. The positional arguments identify the object,
// and modify sends the change.
func SetProperty(
	object []Positional, modify func(context.Context, *Call, *client.Client, PropsPatch) (*client.Reply, error),
) *Command {
	return &Command{
		Name: "set-property", Aliases: []string{"sp"},
		Short: "Sets a property, or removes it if no value is given.",
		Args: func(s *args.Spec) {
			declarePositionals(s, object)
			s.Flag("--aux", "prefix the key with Aux/")
			s.Pos("key", "property key")
			s.Pos("value", "new value; omit it to remove the property").Optional()
		},
		Run: func(ctx context.Context, c *Call) error {
			key := c.Args.Str("key")
			if c.Args.Bool("aux") && !strings.HasPrefix(key, "Aux/") {
				key = "Aux/" + key
			}
			patch := PropsPatch{Override: map[string]string{key: c.Args.Str("value")}}
			if c.Args.Str("value") == "" {
				patch = PropsPatch{Delete: []string{key}}
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(modify(ctx, c, api, patch))
		},
	}
}

// ListProperties returns the list-properties command of an object. If fromFile is true, the command accepts
// --from-file, and get must use Read.
func ListProperties(
	object []Positional, fromFile bool, get func(context.Context, *Call) (map[string]string, error),
) *Command {
	return &Command{
		Name: "list-properties", Aliases: []string{"lp"},
		Short: "Prints the properties that are set.",
		Args: func(s *args.Spec) {
			declarePositionals(s, object)
			DeclarePastable(s)
			if fromFile {
				DeclareFromFile(s)
			}
		},
		Run: func(ctx context.Context, c *Call) error {
			props, err := get(ctx, c)
			if err != nil {
				return err
			}
			return c.ShowProps(props)
		},
	}
}

type keyValue struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

// ShowProps prints properties, sorted by key.
func (c *Call) ShowProps(props map[string]string) error {
	keys := slices.Sorted(maps.Keys(props))
	if c.Globals.MachineReadable {
		list := []keyValue{}
		for _, k := range keys {
			list = append(list, keyValue{k, props[k]})
		}
		return c.PrintJSON([][]keyValue{list})
	}
	t := c.Table().Columns("Key", "Value")
	for _, k := range keys {
		t.TextRow(k, props[k])
	}
	return t.Render(c.Env.Out)
}

// FindByName returns the element whose name matches want, ignoring case. If there is none, it returns an
// error with the exit code ExitNotFound.
func FindByName[T any](list []T, kind, want string, name func(T) string) (T, error) {
	for _, v := range list {
		if strings.EqualFold(name(v), want) {
			return v, nil
		}
	}
	var zero T
	return zero, Exitf(ExitNotFound, "%s '%s' not found on controller.", kind, want)
}

// SameName reports whether two object names are equal, ignoring case.
func SameName(a, b string) bool { return strings.EqualFold(a, b) }

// InsertVolumeNumber inserts a positional argument for a volume number at the given index.
func InsertVolumeNumber(s *args.Spec, at int, name string) {
	s.InsertPos(at, name, "volume number").Range(0, maxVolumeNumber)
}

// maxVolumeNumber is the largest volume number that DRBD supports.
const maxVolumeNumber = 65534

// FlexInt returns a numeric argument as a v1.FlexInt, or nil if it was not given.
func FlexInt(c *Call, dest string) *v1.FlexInt {
	if !c.Args.Given(dest) {
		return nil
	}
	n := v1.FlexInt(c.Args.Int(dest))
	return &n
}
