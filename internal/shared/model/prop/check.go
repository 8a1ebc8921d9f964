package prop

import (
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Check validates that a user may set the property on the given class, and returns the value in the
// normalized form in which it is stored.
func Check(class Class, key, value string) (string, *apierror.Error) {
	key, f := NormalizeKey(key)
	if f != nil {
		return "", f
	}
	p, ok := Find(class, key)
	if !ok {
		return "", unknownKeyError(class, key)
	}
	if p.ReadOnly != "" {
		return "", readOnlyError(p, class, key)
	}
	normalized, f := p.check(key, value)
	isException := p.Only != "" && strings.EqualFold(normalized, p.Only)
	if f == nil && p.Rejected != "" && !isException {
		return "", apierror.New(v1.FailInvalidProp, "Property '%s' cannot be set to '%s'.", key, printable(value)).
			Because("Holdfast does not implement this behavior").Fix("%s", p.Rejected)
	}
	return normalized, f
}

func (p *Property) check(key, value string) (string, *apierror.Error) {
	if rest, inNamespace := strings.CutPrefix(key, p.Key); inNamespace && p.checkSubkey != nil {
		if problem := p.checkSubkey(rest); problem != "" {
			return "", apierror.New(v1.FailInvalidProp, "'%s' is not a valid property key.", printable(key)).
				Because("%s", problem).Fix("%s", p.Help)
		}
	}
	normalized, problem := p.Rule.accept(value)
	if problem == "" {
		return normalized, nil
	}
	quoted := "'" + printable(value) + "'"
	if p.Secret {
		quoted = "The given value"
	}
	expected := p.Rule.Description()
	if inUnits := p.Rule.Scale == 'k' || p.Rule.Scale == 's'; p.Unit != "" && !inUnits {
		expected += " (" + p.Unit + ")"
	}
	return "", apierror.New(v1.FailInvalidProp, "%s is not a valid value for property '%s'.", quoted, key).
		Because("%s", problem).Fix("Use %s.", expected)
}

func readOnlyError(p *Property, class Class, key string) *apierror.Error {
	return apierror.New(v1.FailInvalidProp, "Property '%s' of %s cannot be changed.", key, class.DisplayName()).
		Because("it is managed by the system").Fix("%s", p.ReadOnly)
}

func unknownKeyError(class Class, key string) *apierror.Error {
	f := apierror.New(v1.FailInvalidProp, "Property '%s' cannot be set on %s.", printable(key), class.DisplayName())
	if p, ok := index().byKey[key]; ok && p.ReadOnly == "" {
		return f.Because("it applies to other objects only").Fix("Set it on %s.", orList(displayNames(p.Classes())))
	}
	f.Because("the key is not known for this object")
	if suggestion := suggestKey(class, key); suggestion != "" {
		return f.Fix("Did you mean '%s'? To store your own data, use a key below 'Aux/', such as 'Aux/%s'.",
			suggestion, printable(key))
	}
	return f.Fix("To store your own data, use a key below 'Aux/', such as 'Aux/%s'.", printable(key))
}

func displayNames(classes []Class) []string {
	out := make([]string, len(classes))
	for i, c := range classes {
		out[i] = c.DisplayName()
	}
	return out
}
