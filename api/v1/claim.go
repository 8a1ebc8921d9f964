package v1

// Properties of a resource definition in which the CSI driver records its Kubernetes claim.
const (
	PropClaimName      = "Aux/csi.storage.k8s.io/pvc/name"
	PropClaimNamespace = "Aux/csi.storage.k8s.io/pvc/namespace"
)

// ClaimOf returns the Kubernetes claim in the properties of a resource definition as NAMESPACE/NAME, or "".
func ClaimOf(props map[string]string) string {
	if props[PropClaimName] == "" {
		return ""
	}
	return props[PropClaimNamespace] + "/" + props[PropClaimName]
}
