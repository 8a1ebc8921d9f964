package prop

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Check validates that a user may set the property on the given class, and returns the value in the
// normalized form in which it is stored.
func Check(class Class, key, value string) (string, *apierror.Error) {
	key, apiErr := NormalizeKey(key)
	if apiErr != nil {
		return "", apiErr
	}
	p, ok := Find(class, key)
	if !ok {
		return "", unknownKeyError(class, key)
	}
	if p.ReadOnlyReason != "" {
		return "", readOnlyError(p, class, key)
	}
	normalized, apiErr := p.check(key, value)
	isException := p.OnlyAcceptedValue != "" && strings.EqualFold(normalized, p.OnlyAcceptedValue)
	if apiErr == nil && p.RejectReason != "" && !isException {
		return "", apierror.New(v1.FailInvalidProp, "Property '%s' cannot be set to '%s'.", key, printable(value)).
			Because("Holdfast does not implement this behavior").Fix("%s", p.RejectReason)
	}
	return normalized, apiErr
}

func (p *Property) check(key, value string) (string, *apierror.Error) {
	if rest, inNamespace := strings.CutPrefix(key, p.Key); inNamespace && p.checkSubkey != nil {
		if problem := p.checkSubkey(rest); problem != "" {
			return "", apierror.New(v1.FailInvalidProp, "'%s' is not a valid property key.", printable(key)).
				Because("%s", problem).Fix("%s", p.Help)
		}
	}
	normalized, problem := p.Constraint.accept(value)
	if problem == "" {
		return normalized, nil
	}
	quoted := "'" + printable(value) + "'"
	if p.Secret {
		quoted = "The given value"
	}
	expected := p.Constraint.Description()
	if inUnits := p.Constraint.Scale == 'k' || p.Constraint.Scale == 's'; p.Unit != "" && !inUnits {
		expected += " (" + p.Unit + ")"
	}
	return "", apierror.New(v1.FailInvalidProp, "%s is not a valid value for property '%s'.", quoted, key).
		Because("%s", problem).Fix("Use %s.", expected)
}

func readOnlyError(p *Property, class Class, key string) *apierror.Error {
	return apierror.New(v1.FailInvalidProp, "Property '%s' of %s cannot be changed.", key, class.DisplayName()).
		Because("it is managed by the system").Fix("%s", p.ReadOnlyReason)
}

func unknownKeyError(class Class, key string) *apierror.Error {
	apiErr := apierror.New(v1.FailInvalidProp, "Property '%s' cannot be set on %s.",
		printable(key), class.DisplayName())
	for _, other := range Classes() {
		if p, ok := Find(other, key); ok && p.ReadOnlyReason == "" {
			return apiErr.Because("it applies to other objects only").
				Fix("Set it on %s.", orList(displayNames(p.Classes())))
		}
	}
	apiErr.Because("the key is not known for this object")
	if suggestion := suggestKey(class, key); suggestion != "" {
		return apiErr.Fix("Did you mean '%s'? To store your own data, use a key below 'Aux/', such as 'Aux/%s'.",
			suggestion, printable(key))
	}
	return apiErr.Fix("To store your own data, use a key below 'Aux/', such as 'Aux/%s'.", printable(key))
}

func displayNames(classes []Class) []string {
	out := make([]string, len(classes))
	for i, c := range classes {
		out[i] = c.DisplayName()
	}
	return out
}
