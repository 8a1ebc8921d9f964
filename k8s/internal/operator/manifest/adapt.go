package manifest

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// adaptPod adjusts a patched pod so that patches written for the pods of the Piraeus operator have their
// intended effect.
func adaptPod(u *unstructured.Unstructured) {
	if pod := podOf(u); pod != nil {
		mergeRegistrarIntoDriver(pod)
		dropModulesMount(pod)
	}
}

// podOf returns the pod specification of a workload without copying it, or nil.
func podOf(u *unstructured.Unstructured) object {
	spec, _, _ := unstructured.NestedFieldNoCopy(u.Object, "spec", "template", "spec")
	pod, _ := spec.(object)
	return pod
}

// mergeRegistrarIntoDriver handles patches that were written for the registrar sidecar of Piraeus, such as
// the patch for k0s. Holdfast's driver registers itself, so the kubelet registration path is moved to the
// driver and the sidecar is dropped.
func mergeRegistrarIntoDriver(pod object) {
	registrar := findByName(pod["containers"], "csi-node-driver-registrar")
	driver := findByName(pod["containers"], "linstor-csi")
	if registrar == nil || driver == nil || registrar["image"] != nil {
		return
	}
	const flag = "--kubelet-registration-path"
	args, driverArgs := asList(registrar["args"]), asList(driver["args"])
	for i, arg := range args {
		text, _ := arg.(string)
		if text == flag && i+1 < len(args) {
			driverArgs = append(driverArgs, text, args[i+1])
		} else if strings.HasPrefix(text, flag+"=") {
			driverArgs = append(driverArgs, text)
		}
	}
	driver["args"] = driverArgs
	pod["containers"] = removeByName(pod["containers"], "csi-node-driver-registrar")
}

// dropModulesMount removes the satellite's mount of the kernel modules if a patch, such as the one for Talos,
// deleted the volume. Such a patch leaves the mount behind, because in Piraeus pods only the module loader
// mounts that volume.
func dropModulesMount(pod object) {
	const volume = "lib-modules"
	if c := findByName(pod["containers"], satelliteName); c != nil && findByName(pod["volumes"], volume) == nil {
		c["volumeMounts"] = removeByName(c["volumeMounts"], volume)
	}
}

func asList(value any) []any {
	items, _ := value.([]any)
	return items
}

// findByName returns the list item with the given name, or nil.
func findByName(items any, name string) object {
	for _, item := range asList(items) {
		if o, _ := item.(object); o["name"] == name {
			return o
		}
	}
	return nil
}

func removeByName(items any, name string) []any {
	return slices.DeleteFunc(asList(items), func(item any) bool { o, _ := item.(object); return o["name"] == name })
}
