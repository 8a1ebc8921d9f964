package manifest

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

const watchdogName = "linstor-watchdog"

// WatchdogNodeLabel is set on watchdog pods and holds the short name of their node.
const WatchdogNodeLabel = "holdfast.storage/watchdog-node"

// renderWatchdog renders the watchdog for the objects of a satellite, whose state directory, tools and snapshot hooks
// it must find. It applies only the patches that name it as their target: the others expect the satellite's pod.
func renderWatchdog(
	s Settings, node string, satellite []*unstructured.Unstructured, spec *v1.LinstorSatelliteSpec,
) ([]*unstructured.Unstructured, error) {
	if len(satellite) == 0 { // a patch has deleted it
		return nil, nil
	}
	nodePatch, err := podPatch("DaemonSet", watchdogName, nodePod(node, nil))
	if err != nil {
		return nil, err
	}
	patches := []v1.Patch{nodePatch}
	if spec.InternalTLS != nil && spec.InternalTLS.TLSHandshakeDaemon {
		patches = append(patches, handshakeDaemonPatch(spec.InternalTLS))
	}
	own := slices.DeleteFunc(slices.Clone(spec.Patches), func(p v1.Patch) bool {
		return p.Target == nil || p.Target.Name != watchdogName
	})
	all, err := render(s, []string{"watchdog.yaml"}, append(patches, own...))
	for _, u := range all {
		to, from := podOf(u), podOf(satellite[0])
		copyFields(to, from, "volumes", "imagePullSecrets", "securityContext", "serviceAccountName",
			"automountServiceAccountToken", "priorityClassName", "runtimeClassName", "hostNetwork", "hostPID",
			"hostIPC", "dnsPolicy", "dnsConfig")
		copyFields(findByName(to["containers"], "watchdog"), findByName(from["containers"], satelliteName),
			"image", "imagePullPolicy", "env", "envFrom", "volumeMounts", "securityContext")
		copyFields(findByName(to["containers"], handshakeDaemonName), findByName(from["containers"], satelliteName),
			"image", "imagePullPolicy", "env", "envFrom", "volumeMounts", "securityContext")
	}
	return all, err
}

// handshakeDaemonName is the name that the container has in Piraeus.
const handshakeDaemonName = "ktls-utils"

// handshakeDaemonPatch adds tlshd to the watchdog's pod, so that DRBD can reconnect while the satellite's pod is gone.
// As in Piraeus, it uses the satellite's certificate if the user provides one.
func handshakeDaemonPatch(t *v1.InternalTLS) v1.Patch {
	args := "tlshd"
	if HasUserCertificates(t) {
		args += ", " + linkTLSDir
	}
	return templatePatch("DaemonSet", watchdogName, fmt.Appendf(nil, `{spec: {containers: [{name: %s, `+
		`image: "holdfast-satellite:dev", args: [%s], resources: {requests: {cpu: 10m, memory: 16Mi}}}]}}`,
		handshakeDaemonName, args))
}

func copyFields(to, from object, fields ...string) {
	if to == nil || from == nil {
		return
	}
	for _, field := range fields {
		delete(to, field)
		if value, ok := from[field]; ok {
			to[field] = runtime.DeepCopyJSONValue(value)
		}
	}
}
