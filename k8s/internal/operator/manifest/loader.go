package manifest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// The Piraeus project publishes one module loader image per distribution, with the DRBD source and that
// distribution's compiler.
const (
	loaderPrefix  = "quay.io/piraeusdatastore/drbd9-"
	loaderVersion = "v" + drbd.NewestModule
)

// imageFor returns the image of a container. Holdfast's module loader only loads the host's modules and
// cannot compile. If the variable LB_HOW is "compile", the Piraeus loader for the node's operating system is
// used instead.
func imageFor(container object, osImage string) string {
	image, _ := container["image"].(string)
	if isLoader(container) && image == "holdfast-satellite:dev" &&
		findByName(container["env"], "LB_HOW")["value"] == "compile" {
		return loaderPrefix + distribution(osImage) + ":" + loaderVersion
	}
	return image
}

// checkLoader rejects a value of LB_HOW that Holdfast's module loader would ignore.
func checkLoader(container object, image string) error {
	how, _ := findByName(container["env"], "LB_HOW")["value"].(string)
	if !isLoader(container) || !strings.Contains(image, "holdfast-satellite") ||
		slices.Contains([]string{"", "shipped_modules", "deps_only"}, how) {
		return nil
	}
	return fmt.Errorf("container drbd-module-loader: the image %s does not support LB_HOW=%s; set LB_HOW=deps_only, "+
		"or set LB_HOW=compile and do not override the image", image, how)
}

// distribution returns the distribution whose compiler matches the kernel of an operating system.
func distribution(osImage string) string {
	const enterprise = `(Red Hat Enterprise Linux|AlmaLinux|Rocky Linux|Oracle Linux Server|CentOS (Linux|Stream)) `
	for _, d := range []struct{ pattern, name string }{
		{`CoreOS 4(\d|1[0-2])\.`, "almalinux8"},
		{`Red Hat Enterprise Linux CoreOS`, "almalinux9"},
		{enterprise + `8\b`, "almalinux8"},
		{enterprise + `9\b`, "almalinux9"},
		{`Ubuntu 22\.04`, "jammy"},
		{`Debian GNU/Linux 1[12]`, "bookworm"}, // the image for Debian 11 ended before DRBD 9.3.5
	} {
		if regexp.MustCompile(d.pattern).MatchString(osImage) {
			return d.name
		}
	}
	return "noble" // has the newest compiler
}

func isLoader(container object) bool {
	return slices.Contains(asList(container["command"]), any("holdfast-module-loader"))
}

// adaptForeignLoader makes a third-party module loader run its own entry point, and mounts the host's kernel
// headers into it.
func adaptForeignLoader(u *unstructured.Unstructured, container object, image string) error {
	if strings.Contains(image, "holdfast-satellite") || !isLoader(container) {
		return nil
	}
	delete(container, "command")
	mounts, _ := container["volumeMounts"].([]any)
	if slices.ContainsFunc(mounts, func(m any) bool {
		mount, _ := m.(object)
		return mount["mountPath"] == "/usr/src"
	}) {
		return nil
	}
	container["volumeMounts"] = append(mounts, object{"name": "usr-src", "mountPath": "/usr/src", "readOnly": true})
	path := []string{"spec", "template", "spec", "volumes"}
	if volumes, _, _ := unstructured.NestedFieldNoCopy(u.Object, path...); findByName(volumes, "usr-src") != nil {
		return nil // a patch has already defined the volume
	}
	return appendNested(u.Object, path, object{"name": "usr-src", "hostPath": object{"path": "/usr/src"}})
}
