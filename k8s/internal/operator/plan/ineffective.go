package plan

import (
	"errors"
	"slices"
	"strings"

	storagev1 "k8s.io/api/storage/v1"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// CheckSettingsEffective returns an error that lists the fields of a cluster and the parameters of the driver's
// classes that are accepted for compatibility, but have no effect.
func CheckSettingsEffective(c *v1.LinstorClusterSpec, classes []storagev1.StorageClass) error {
	problems := ineffectiveFields(c)
	for _, sc := range classes {
		parsed, err := class.Parse(class.Config{}, sc.Parameters)
		if sc.Provisioner != handle.Driver || err != nil { // CheckStorageClasses reports the error
			continue
		}
		for _, p := range parsed.Ineffective(sc.Parameters[class.FileSystemKey]) {
			problems = append(problems, "storage class "+sc.Name+": "+p)
		}
	}
	if len(problems) == 0 {
		return nil
	}
	slices.Sort(problems)
	return errors.New(strings.Join(problems, "\n"))
}

func ineffectiveFields(c *v1.LinstorClusterSpec) (out []string) {
	add := func(isSet bool, field, reason string) {
		if isSet {
			out = append(out, "field "+field+" has no effect: "+reason)
		}
	}
	hasReplicas := func(c *v1.Component) bool { return c != nil && c.Replicas != nil }
	const onEveryNode = "the component runs on every node; remove the field"
	add(hasReplicas(c.CSINode), "csiNode.replicas", onEveryNode)
	add(hasReplicas(c.HighAvailabilityController), "highAvailabilityController.replicas", onEveryNode)
	add(hasReplicas(c.NFSServer), "nfsServer.replicas", "every shared volume has one server; remove the field")
	add(c.APITLS != nil && c.APITLS.NFSServerSecretName != "", "apiTLS.nfsServerSecretName",
		"the NFS servers do not connect to the API; remove the field")
	add(c.InternalTLS != nil && c.InternalTLS.TLSHandshakeDaemon, "internalTLS.tlsHandshakeDaemon",
		"the daemon runs beside the satellites; set the field in a LinstorSatelliteConfiguration")
	add(c.ExternalController != nil && c.Controller != nil && (hasReplicas(c.Controller) ||
		c.Controller.PodTemplate != nil), "controller", "the controller is external; remove the field")
	return out
}
