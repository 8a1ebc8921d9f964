package deploy_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// charts is a directory with the charts, completed as by package.sh.
type charts string

func newCharts(t *testing.T) charts {
	tools.Need(t, "helm")
	dir := t.TempDir()
	must(0, os.CopyFS(dir, os.DirFS("charts")))
	for to, from := range map[string]string{
		"linstor-operator/files/operator.yaml": "operator/operator.yaml",
		"linbit-sds/files/monitoring.yaml":     "monitoring/controller.yaml",
		"linstor/files/config.yaml":            "scheduler/config.yaml",
		"linstor/files/rbac.yaml":              "scheduler/rbac.yaml",
		"linstor/files/scheduler.yaml":         "scheduler/scheduler.yaml",
	} {
		must(0, os.MkdirAll(filepath.Join(dir, filepath.Dir(to)), 0o755))
		must(0, os.WriteFile(filepath.Join(dir, to), must(os.ReadFile(from)), 0o644))
	}
	must(0, os.CopyFS(dir+"/linstor/charts/linstor-operator", os.DirFS(dir+"/linstor-operator")))
	return charts(dir)
}

// render returns the manifests of a chart, or Helm's error message.
func (c charts) render(chart string, values any) (out string, ok bool) {
	helm := exec.Command("helm", "template", "op", filepath.Join(string(c), chart), "--kube-version=1.34.0", "-f", "-")
	helm.Stdin = strings.NewReader(string(must(json.Marshal(values))))
	text, err := helm.CombinedOutput()
	return string(text), err == nil
}

// probe is a value of a schema. At least one of its samples must change the output of the baseline.
type probe struct {
	path     []string
	baseline any
	samples  []any
}

// probes returns a probe for each value of a schema, down to a depth below which values are passed on unchanged.
func probes(root, schema object, depth int) (out []probe) {
	if ref, ok := schema["$ref"].(string); ok {
		schema = at(root, "definitions", filepath.Base(ref))
	}
	fields, isList := at(schema, "properties"), at(schema, "items", "properties") != nil
	if isList {
		fields = at(schema, "items", "properties")
	}
	if fields == nil || depth == 0 {
		return []probe{{samples: samples(schema)}}
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		wrap := func(value any) any {
			o := object{}
			if isList {
				o["name"] = "entry"
			}
			if value != nil {
				o[name] = value
			}
			if isList {
				return []any{o}
			}
			return o
		}
		for _, inner := range probes(root, at(fields, name), depth-1) {
			p := probe{path: append([]string{name}, inner.path...), baseline: wrap(inner.baseline)}
			for _, s := range inner.samples {
				p.samples = append(p.samples, wrap(s))
			}
			out = append(out, p)
		}
	}
	return out
}

func samples(schema object) []any {
	if enum, ok := schema["enum"].([]any); ok {
		return enum
	}
	switch kind := strings.Fields(strings.Trim(fmt.Sprint(schema["type"]), "[]"))[0]; {
	case kind == "boolean":
		return []any{true, false}
	case kind == "integer":
		return []any{7}
	case kind == "string":
		return []any{"/sample"}
	case kind == "array":
		return []any{samples(at(schema, "items"))[:1]}
	case schema["properties"] != nil:
		return []any{object{}}
	}
	return []any{object{"name": "sample"}}
}

// TestNoValueIsDropped checks that each value of a schema changes the output or is rejected by name, and that all
// other values are rejected.
func TestNoValueIsDropped(t *testing.T) {
	c := newCharts(t)
	for chart, depth := range map[string]int{"linstor": 9, "linstor-operator": 9, "linbit-sds": 2} {
		schema := parse(string(must(os.ReadFile("charts/" + chart + "/values.schema.json"))))
		// These keys belong to Helm or to the subchart.
		delete(at(schema, "properties"), "USER-SUPPLIED VALUES")
		delete(at(schema, "properties"), "linstor-operator")
		if chart != "linstor" {
			delete(at(schema, "properties"), "global")
		}
		defaults, _ := c.render(chart, object{})
		for _, p := range probes(schema, schema, depth) {
			before, ok := defaults, true
			if strings.Contains(fmt.Sprint(p.baseline), "entry") {
				before, ok = c.render(chart, p.baseline)
			}
			var after string
			if !ok || !slices.ContainsFunc(p.samples, func(values any) bool {
				after, ok = c.render(chart, values)
				isRejected := !ok && strings.Contains(after, "execution error") &&
					(strings.Contains(after, p.path[len(p.path)-1]) || strings.Contains(after, p.path[0]+"."))
				return isRejected || (ok && after != before)
			}) {
				t.Errorf("%s: %s is dropped or fails: %.300s", chart, strings.Join(p.path, "."), after)
			}
		}
	}
	for _, tt := range [][2]string{
		{"linstor", `{typo: 1}`}, {"linstor", `{csi: {typo: 1}}`}, {"linstor", `{linstor-operator: {typo: 1}}`},
		{"linstor", `{operator: {satelliteSet: {storagePools: {lvmPools: [{name: a, typo: 1}]}}}}`},
		{"linbit-sds", `{typo: 1}`}, {"linbit-sds", `{linstorCluster: {controller: {typo: 1}}}`},
		{"linbit-sds", `{storageClasses: [{name: a, typo: 1}]}`}, {"linstor-operator", `{typo: 1}`},
		{"linstor-ha-controller", `{typo: 1}`}, {"linstor-affinity-controller", `{typo: 1}`},
	} {
		if out, ok := c.render(tt[0], parse(tt[1])); ok || !strings.Contains(out, "typo") {
			t.Errorf("%s %s: %.300s", tt[0], tt[1], out)
		}
	}
}

// TestAcceptedValues checks values files that are in use.
func TestAcceptedValues(t *testing.T) {
	c := newCharts(t)
	for _, tt := range [][2]string{
		{"linbit-sds", string(must(os.ReadFile("../testbed/replicated.yaml")))},
		{"linbit-sds", string(must(os.ReadFile("../testbed/lab/values.yaml")))},
		{"linstor-affinity-controller", `{}`},
	} {
		if out, ok := c.render(tt[0], parse(tt[1])); !ok {
			t.Errorf("%s %s: %s", tt[0], tt[1], out)
		}
	}
}

// workloads returns the workloads that the chart linstor and the operator create for values, as JSON by name.
func (c charts) workloads(t *testing.T, values string) map[string]string {
	text, ok := c.render("linstor", parse(values))
	if !ok {
		t.Fatal(text)
	}
	out := map[string]string{}
	var cluster v1.LinstorCluster
	var config v1.LinstorSatelliteConfiguration
	for doc := range strings.SplitSeq(text, "\n---\n") {
		switch o := parse(doc); o["kind"] {
		case "LinstorCluster":
			must(0, yaml.UnmarshalStrict([]byte(doc), &cluster))
		case "LinstorSatelliteConfiguration":
			must(0, yaml.UnmarshalStrict([]byte(doc), &config))
		case "Deployment":
			if at(o, "metadata")["name"] == "linstor-scheduler" {
				out["linstor-scheduler"] = string(must(json.Marshal(o)))
				continue
			}
			if out["operator"] != "" {
				t.Error("the operator is rendered twice")
			}
			out["operator"] = string(must(json.Marshal(o)))
		}
	}
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}}
	satellite := must(plan.SatelliteFor(&cluster, []v1.LinstorSatelliteConfiguration{config}, node))
	settings := manifest.Settings{Namespace: "storage", Instance: "op"}
	for _, u := range slices.Concat(must(manifest.RenderCluster(settings, &cluster.Spec)),
		must(manifest.RenderSatellite(settings, "n1", &satellite.Spec, nil))) {
		if u.GetKind() == "Deployment" || u.GetKind() == "DaemonSet" {
			out[u.GetName()] = string(must(u.MarshalJSON()))
		}
	}
	return out
}

// TestValuesReachThePods checks that the operator turns the output of the chart linstor into the requested pods.
func TestValuesReachThePods(t *testing.T) {
	c := newCharts(t)
	got := c.workloads(t, `
drbdRepoCred: pull
linstor-operator: {image: {registry: r.example}}
csi:
  kubeletPath: /srv/kubelet/
  csiResizerImage: mirror/resizer
  nodeTolerations: [{key: node, operator: Exists}]
  controllerAffinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: infra}]}]}
operator:
  replicas: 2
  tolerations: [{key: operator, operator: Exists}]
  controller: {resources: {limits: {memory: 1Gi}}, tolerations: [{key: master}], sidecars: [{name: s, image: side}]}
  satelliteSet:
    additionalEnv: [{name: EXTRA, value: "1"}]
    kernelModuleInjectionMode: Compile
    tolerations: [{key: storage, operator: Exists}]
    affinity:
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: disks}]}]}
`)
	const byDefault = "lost-quorum"
	for name, want := range map[string][]string{
		"operator": {`"replicas":2`, `"key":"operator"`, byDefault, `{"name":"pull"}`, "r.example/holdfast-operator"},
		"linstor-csi-node": {"--kubelet-registration-path=/srv/kubelet/plugins/linstor.csi.linbit.com/csi.sock",
			`"mountPath":"/srv/kubelet","mountPropagation":"Bidirectional"`, `"path":"/srv/kubelet/plugins_registry"`,
			`"key":"node"`, `{"operator":"Exists"}`, `"holdfast.storage/satellite":"true"`},
		// Its placement is the cluster's, which also selects the satellites' nodes.
		"linstor-csi-nfs-server": {`"key":"storage"`, `"key":"disks"`},
		"linstor-csi-controller": {"mirror/resizer", "--workers=", `"key":"infra"`, "podAntiAffinity"},
		"linstor-controller":     {`"limits":{"memory":"1Gi"}`, `"key":"master"`, byDefault, `"side"`, `"op-cs"`},
		"linstor-satellite.n1":   {"EXTRA", "HOLDFAST_NETCOM_CLUSTER", "piraeusdatastore/drbd9"},
	} {
		for _, w := range want {
			if !strings.Contains(got[name], w) {
				t.Errorf("%s does not contain %s: %s", name, w, got[name])
			}
		}
	}
	node := got["linstor-csi-node"]
	if strings.Contains(node, "/var/lib/kubelet") || strings.Contains(node, "registrar") {
		t.Errorf("the node plugin keeps the default directory or a sidecar: %s", node)
	}
	got = c.workloads(t, `{csi: {enabled: false, nodeTolerations: [{key: a}]}}`)
	if got["linstor-csi-node"]+got["linstor-csi-controller"] != "" {
		t.Error("the disabled CSI driver is deployed")
	}
}
