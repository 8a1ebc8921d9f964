package manifest

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

const watchdogName = "linstor-watchdog"

// WatchdogNodeLabel is set on watchdog pods and holds the name of their node.
const WatchdogNodeLabel = "holdfast.storage/watchdog-node"

// renderWatchdog renders the watchdog for the objects of a satellite, whose state directory, tools and snapshot hooks
// it must find. It applies only the patches that name it as their target: the others expect the satellite's pod.
func renderWatchdog(
	s Settings, node string, satellite []*unstructured.Unstructured, patches []v1.Patch,
) ([]*unstructured.Unstructured, error) {
	if len(satellite) == 0 { // a patch has deleted it
		return nil, nil
	}
	nodePatch, err := podPatch("DaemonSet", watchdogName, nodePod(node, nil))
	if err != nil {
		return nil, err
	}
	own := slices.DeleteFunc(slices.Clone(patches), func(p v1.Patch) bool {
		return p.Target == nil || p.Target.Name != watchdogName
	})
	all, err := render(s, []string{"watchdog.yaml"}, append([]v1.Patch{nodePatch}, own...))
	for _, u := range all {
		to, from := podOf(u), podOf(satellite[0])
		copyFields(to, from, "volumes", "imagePullSecrets", "securityContext", "serviceAccountName",
			"automountServiceAccountToken", "priorityClassName", "runtimeClassName", "hostNetwork", "hostPID",
			"hostIPC", "dnsPolicy", "dnsConfig")
		copyFields(findByName(to["containers"], "watchdog"), findByName(from["containers"], satelliteName),
			"image", "imagePullPolicy", "env", "envFrom", "volumeMounts", "securityContext")
	}
	return all, err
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
