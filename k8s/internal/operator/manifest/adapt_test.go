package manifest

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// checkPods reports the errors that the API server would report: containers without an image, and mounts
// without a volume.
func checkPods(t *testing.T, all []*unstructured.Unstructured) {
	t.Helper()
	for _, u := range all {
		pod, _, _ := unstructured.NestedMap(u.Object, "spec", "template", "spec")
		for _, c := range append(asList(pod["initContainers"]), asList(pod["containers"])...) {
			if c.(object)["image"] == "" {
				t.Errorf("%s: no image in %v", u.GetName(), c)
			}
			for _, m := range asList(c.(object)["volumeMounts"]) {
				if len(findByName(pod["volumes"], m.(object)["name"].(string))) != 2 {
					t.Errorf("%s: no volume with one source for %v", u.GetName(), m)
				}
			}
		}
	}
}

func TestPiraeusClusterPatches(t *testing.T) {
	for name, tt := range map[string]struct{ spec, want string }{
		"k0s": {`{csiNode: {podTemplate: {spec: {containers: [
  {name: linstor-csi, volumeMounts: [{name: publish-dir, mountPath: /k0s, mountPropagation: Bidirectional}]},
  {name: csi-node-driver-registrar, args: [--v=5, --kubelet-registration-path=/k0s/csi.sock]}],
  volumes: [{name: publish-dir, hostPath: {path: /k0s}}, {name: registration-dir, hostPath: {path: /k0s/r}}, {name: plugin-dir, hostPath: {path: /k0s/p}}]}}}}`,
			"- --registration-dir=/registration\n        - --kubelet-registration-path=/k0s/csi.sock\n"},
		"MicroK8s": {`{csiNode: {podTemplate: {spec: {containers: [{name: linstor-csi, volumeMounts: [
  {name: publish-dir, mountPath: /var/lib/kubelet, $patch: delete}, {name: publish-dir, mountPath: /var/snap/kubelet}]}]}}}}`, "mountPath: /var/snap/kubelet"},
		"Cozystack": {`{patches: [{target: {kind: Deployment, name: linstor-controller}, patch: "- {op: add, path: ` +
			`/metadata/annotations/reload~1auto, value: x}"}]}`,
			"reload/auto: x"},
	} {
		t.Run(name, func(t *testing.T) {
			all, err := RenderCluster(testSettings(), parseSpec(t, tt.spec))
			if got := toYAML(t, all, err); !strings.Contains(got, tt.want) {
				t.Errorf("%q is missing from\n%s", tt.want, got)
			}
			checkPods(t, all)
		})
	}
}

func TestTalosPatch(t *testing.T) {
	patch := templatePatch("DaemonSet", satelliteName, []byte(`{spec: {
  initContainers: [{name: drbd-shutdown-guard, $patch: delete}, {name: drbd-module-loader, $patch: delete}],
  containers: [{name: helper, image: helper, volumeMounts: [{name: var-lib-drbd, mountPath: /d}, {name: run-udev, mountPath: /u}]}],
  volumes: [{name: run-systemd-system, $patch: delete}, {name: lib-modules, $patch: delete}, {name: usr-src, $patch: delete},
    {name: etc-lvm-backup, hostPath: {path: /var/etc/lvm/backup}}, {name: etc-lvm-archive, hostPath: {path: /var/etc/lvm/archive}}]}}`))
	s := &v1.LinstorSatelliteSpec{}
	s.Patches = []v1.Patch{patch}
	all, err := RenderSatellite(testSettings(), "n1", s, nil)
	got := toYAML(t, all, err)
	for _, removed := range []string{"drbd-module-loader", "drbd-shutdown-guard", "/lib/modules", "usr-src",
		"path: /etc/lvm"} {
		if strings.Contains(got, removed) {
			t.Errorf("unexpected %q in\n%s", removed, got)
		}
	}
	checkPods(t, all)
}

func TestWatchdogFollowsSatellitePatches(t *testing.T) {
	s := &v1.LinstorSatelliteSpec{}
	s.Patches = []v1.Patch{templatePatch("DaemonSet", satelliteName, []byte(`{spec: {
  containers: [{name: linstor-satellite, image: example.com/own, volumeMounts: [{name: hooks, mountPath: /own-hooks}]}],
  volumes: [{name: hooks, configMap: {name: hooks}}]}}`))}
	all, err := RenderSatellite(testSettings(), "n1", s, nil)
	got := toYAML(t, all, err)
	for _, want := range []string{"example.com/own", "/own-hooks"} {
		if strings.Count(got, want) != 2 {
			t.Errorf("want %q in both containers of\n%s", want, got)
		}
	}
	checkPods(t, all)
}

func TestHandshakeDaemon(t *testing.T) {
	for secret, wantArgs := range map[string]string{"": "[tlshd]", "own": "[tlshd /etc/linstor-link]"} {
		s := &v1.LinstorSatelliteSpec{}
		s.InternalTLS = &v1.InternalTLS{TLSHandshakeDaemon: true, SecretName: secret}
		all, err := RenderSatellite(testSettings(), "n1", s, nil)
		if err != nil {
			t.Fatal(err)
		}
		checkPods(t, all)
		pod := podOf(all[1])
		daemon := findByName(pod["containers"], handshakeDaemonName)
		if got := fmt.Sprint(daemon["args"]); got != wantArgs || pod["hostNetwork"] != true {
			t.Errorf("want the host's network and the arguments %s in\n%s", wantArgs, toYAML(t, all[1:], nil))
		}
		hasSecret := findByName(daemon["volumeMounts"], "link-tls") != nil
		if findByName(daemon["volumeMounts"], "var-lib-linstor-d") == nil || hasSecret != (secret != "") {
			t.Errorf("mounts = %v", daemon["volumeMounts"])
		}
	}
}

func TestWatchdogHasItsOwnPod(t *testing.T) {
	s := &v1.LinstorSatelliteSpec{}
	s.Patches = []v1.Patch{
		{Target: &v1.Selector{Kind: "DaemonSet"},
			Patch: `[{"op": "remove", "path": "/spec/template/spec/initContainers"}]`},
		templatePatch("DaemonSet", watchdogName, []byte(`{metadata: {labels: {team: storage}}}`)),
	}
	s.Patches[1].Target = &v1.Selector{Name: watchdogName}
	all, err := RenderSatellite(testSettings(), "n1", s, nil)
	if err != nil || len(all) != 2 {
		t.Fatalf("got %d objects, %v", len(all), err)
	}
	satellite, watchdog := toYAML(t, all[:1], nil), toYAML(t, all[1:], nil)
	for _, want := range []string{"name: linstor-watchdog.n1", WatchdogNodeLabel + ": n1", "team: storage"} {
		if !strings.Contains(watchdog, want) || strings.Contains(satellite, want) {
			t.Errorf("want %q only in the second of\n%s\n%s", want, satellite, watchdog)
		}
	}
}

func TestLoaderByOperatingSystem(t *testing.T) {
	for _, tt := range []struct{ osImage, how, want string }{
		{"Debian GNU/Linux 12 (bookworm)", "compile", "drbd9-bookworm:v" + drbd.NewestModule},
		{"Ubuntu 22.04.5 LTS", "compile", "drbd9-jammy:"},
		{"Rocky Linux 8.10 (Green Obsidian)", "compile", "drbd9-almalinux8:"},
		{"Red Hat Enterprise Linux CoreOS 412.86.202310170023-0 (Ootpa)", "compile", "drbd9-almalinux8:"},
		{"Red Hat Enterprise Linux CoreOS 9.6.20250513-0 (Plow)", "compile", "drbd9-almalinux9:"},
		{"Amazon Linux 2023.6", "compile", "drbd9-noble:"},
		{"Debian GNU/Linux 12 (bookworm)", "deps_only", "holdfast-module-loader"},
	} {
		s, node := &v1.LinstorSatelliteSpec{}, testSettings()
		node.OSImage = tt.osImage
		s.Patches = []v1.Patch{templatePatch("DaemonSet", satelliteName,
			[]byte(`{spec: {initContainers: [{name: drbd-module-loader, env: [{name: LB_HOW, value: `+tt.how+`}]}]}}`))}
		all, err := RenderSatellite(node, "n1", s, nil)
		got := toYAML(t, all, err)
		if !strings.Contains(got, tt.want) || strings.Contains(got, "/usr/src") != (tt.how == "compile") {
			t.Errorf("%s with %s: want %s, and the kernel headers only for a compiler, in\n%s",
				tt.osImage, tt.how, tt.want, got)
		}
		checkPods(t, all)
	}
}

func TestOnlyTheControllerHasTheAdministratorsToken(t *testing.T) {
	for _, cluster := range []string{`{}`, `{externalController: {url: "http://elsewhere:3370"}}`} {
		all, err := RenderCluster(testSettings(), parseSpec(t, cluster))
		if err != nil {
			t.Fatal(err)
		}
		for _, u := range all {
			got := toYAML(t, []*unstructured.Unstructured{u}, nil)
			if strings.Contains(got, "- secrets") ||
				(u.GetName() != "linstor-controller" && strings.Contains(got, "linstor-api-token")) {
				t.Errorf("%s: %s %s can read the administrator's token", cluster, u.GetKind(), u.GetName())
			}
		}
	}
}

func TestMisspelledLoaderMode(t *testing.T) {
	s := &v1.LinstorSatelliteSpec{}
	s.Patches = []v1.Patch{
		templatePatch("DaemonSet", satelliteName,
			[]byte(`{spec: {initContainers: [{name: drbd-module-loader, env: [{name: LB_HOW, value: complie}]}]}}`)),
	}
	if _, err := RenderSatellite(testSettings(), "n1", s, nil); err == nil ||
		!strings.Contains(err.Error(), "LB_HOW=complie") {
		t.Errorf("got %v", err)
	}
}
