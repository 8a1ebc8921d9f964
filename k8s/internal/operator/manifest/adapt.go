package manifest

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// adaptPod completes the effect of patches that were written for the pods of the piraeus operator.
func adaptPod(u *unstructured.Unstructured) {
	spec, _, _ := unstructured.NestedFieldNoCopy(u.Object, "spec", "template", "spec")
	if pod, ok := spec.(object); ok {
		foldRegistrar(pod)
		dropModulesMount(pod)
	}
}

// foldRegistrar moves the kubelet's path from a patch of the registrar sidecar, as for k0s, to the
// driver, which registers itself.
func foldRegistrar(pod object) {
	registrar, driver := named(pod["containers"], "csi-node-driver-registrar"), named(pod["containers"], "linstor-csi")
	if registrar == nil || driver == nil || registrar["image"] != nil {
		return
	}
	const flag = "--kubelet-registration-path"
	args, own := list(registrar["args"]), list(driver["args"])
	for i, arg := range args {
		text, _ := arg.(string)
		if text == flag && i+1 < len(args) {
			own = append(own, text, args[i+1])
		} else if strings.HasPrefix(text, flag+"=") {
			own = append(own, text)
		}
	}
	driver["args"], pod["containers"] = own, without(pod["containers"], "csi-node-driver-registrar")
}

// dropModulesMount removes the satellite's mount of the kernel modules if a patch, as for Talos,
// deleted the volume. In the pods of piraeus only the module loader mounts it.
func dropModulesMount(pod object) {
	const volume = "lib-modules"
	if c := named(pod["containers"], satellite); c != nil && named(pod["volumes"], volume) == nil {
		c["volumeMounts"] = without(c["volumeMounts"], volume)
	}
}

func list(value any) []any {
	items, _ := value.([]any)
	return items
}

// named returns the item of a list that has a name, or nil.
func named(items any, name string) object {
	for _, item := range list(items) {
		if o, _ := item.(object); o["name"] == name {
			return o
		}
	}
	return nil
}

func without(items any, name string) []any {
	return slices.DeleteFunc(list(items), func(item any) bool { o, _ := item.(object); return o["name"] == name })
}
