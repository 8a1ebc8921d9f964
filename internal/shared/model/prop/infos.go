package prop

import v1 "github.com/holdfast-storage/holdfast/api/v1"

// Infos describes the properties that can be set on a class, for the properties/info endpoints.
func Infos(class Class) map[string]v1.PropsInfo {
	out := map[string]v1.PropsInfo{}
	for key, p := range loadCatalog().byClass[class] {
		if p.ReadOnlyReason != "" || (p.RejectReason != "" && p.OnlyAcceptedValue == "") {
			continue
		}
		out[key] = v1.PropsInfo{
			Info:     p.info(),
			PropType: string(p.Constraint.Kind),
			Value:    p.Constraint.APINotation(),
			Dflt:     p.Default,
			Unit:     p.Unit,
		}
	}
	return out
}

func (p *Property) info() string {
	if p.NoEffect != "" {
		return p.NoEffect
	}
	return p.Help
}
