package reconcile

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	api "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
	"github.com/holdfast-storage/holdfast/k8s/internal/nodename"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
	"github.com/holdfast-storage/holdfast/test/dbserver"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// liveFixture runs the operator against a real API server. The operator is installed from its chart and has
// the permissions of its service account.
type liveFixture struct {
	*fixture
	server, charts string
}

// TestOnAPIServer covers the life cycle of an installation. The subtests share one API server, which is slow
// to start.
func TestOnAPIServer(t *testing.T) {
	for _, tool := range []string{"helm", "kubectl"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip(err)
		}
	}
	ctrl.SetLogger(logr.Discard())
	l := liveFixture{fixture: newFixture(t), server: "http://" + dbserver.Kubernetes(t).Addr, charts: t.TempDir()}
	l.install()
	for _, part := range []struct {
		name string
		run  func(liveFixture)
	}{
		{"chart values of version 1 create pools on devices", liveFixture.testPools},
		{"invalid objects are rejected", liveFixture.testValidation},
		{"new devices extend their pool", liveFixture.testExtension},
		{"a cordoned node loses its drain guard", liveFixture.testDrain},
		{"several controllers are replaced one at a time", liveFixture.testControllerReplicas},
		{"workloads are repaired and pruned", liveFixture.testWorkloads},
		{"a second cluster and a second operator are inactive", liveFixture.testDuplicates},
		{"a deleted node is replaced, and restored when it returns", liveFixture.testReplacement},
		{"a node name may have 253 characters", liveFixture.testLongNodeName},
		{"uninstalling is refused while volumes exist", liveFixture.testUninstall},
	} {
		if !t.Run(part.name, func(t *testing.T) { l.t = t; part.run(l) }) {
			return
		}
	}
}

func (l liveFixture) check(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l liveFixture) runCommand(stdin string, argv ...string) string {
	l.t.Helper()
	c := exec.Command(argv[0], argv[1:]...)
	var stderr strings.Builder
	c.Stdin, c.Stderr = strings.NewReader(stdin), &stderr
	out, err := c.Output()
	if err != nil {
		l.t.Fatalf("%v: %v\n%s", argv, err, &stderr)
	}
	return string(out)
}

func (l liveFixture) parse(text string) *unstructured.Unstructured {
	u := &unstructured.Unstructured{Object: *parseYAML[map[string]any](l.t, text)}
	u.SetAPIVersion(cmp.Or(u.GetAPIVersion(), "piraeus.io/v1"))
	return u
}

func (l liveFixture) apply(text string) error {
	return l.Apply(l.t.Context(), client.ApplyConfigurationFromUnstructured(l.parse(text)), client.FieldOwner("test"),
		client.ForceOwnership)
}

// waitFor waits until the API server's response for a path contains want.
func (l liveFixture) waitFor(path, want string) {
	l.t.Helper()
	kubetest.Eventually(l.t, want, func() string {
		resp, err := http.Get(l.server + path)
		l.check(err)
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		l.check(err)
		return string(text)
	})
}

const version1Values = `
operator:
  satelliteSet:
    kernelModuleInjectionMode: Compile
    kernelModuleInjectionImage: registry.example/drbd9-jammy:v9
    storagePools: {lvmThinPools: [{name: lvm-thin, thinVolume: thinpool, volumeGroup: drbdpool, devicePaths: [/dev/nvme1n1]}]}
stork: {enabled: true, schedulerTag: v1.18.6}
haController: {replicas: 3}
`

func (l liveFixture) install() {
	var err error
	l.Client, err = client.New(&rest.Config{Host: l.server, QPS: -1}, client.Options{Scheme: l.Scheme()})
	l.check(err)
	l.check(l.apply(`{apiVersion: v1, kind: Namespace, metadata: {name: ` + ns + `}}`))
	l.check(l.apply(`{apiVersion: v1, kind: ServiceAccount, metadata: {name: default, namespace: ` + ns + `}}`))
	l.check(l.apply(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: servicemonitors.monitoring.coreos.com}, spec: {group: monitoring.coreos.com,
		scope: Namespaced, names: {kind: ServiceMonitor, plural: servicemonitors}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}`))
	l.runCommand("", "../../../deploy/package.sh", l.charts, "1.0.0", "1", "registry.example")
	l.runCommand(version1Values, "helm", "install", "--kubeconfig", os.DevNull, "--kube-apiserver", l.server, "-n", ns,
		"-f", "-", "linstor-op", l.charts+"/linstor-1.0.0.tgz")
	l.waitFor("/api/v1/namespaces/"+ns+"/configmaps/linstor-scheduler", "schedulerName: stork")
	monitoring := l.runCommand("{monitoring: {enabled: true}, linstorCluster: {apiTLS: {}}}", "helm", "template",
		"--kube-version", "1.34.0", "-f", "-", l.charts+"/linbit-sds-1.0.0.tgz")
	if !strings.Contains(monitoring, "port: secure-api") || !strings.Contains(monitoring, "kind: PrometheusRule") {
		l.t.Errorf("unexpected monitoring objects with apiTLS:\n%s", monitoring)
	}

	account := rest.ImpersonationConfig{
		UserName: "system:serviceaccount:" + ns + ":piraeus-operator-controller-manager",
	}
	m, err := ctrl.NewManager(&rest.Config{
		Host:        l.server,
		QPS:         -1,
		Impersonate: account,
	}, ctrl.Options{
		Scheme:     l.Scheme(),
		Metrics:    metrics.Options{BindAddress: "0"},
		Controller: config.Controller{SkipNameValidation: new(true)},
		Cache:      cache.Options{DefaultNamespaces: map[string]cache.Config{ns: {}}},
	})
	l.check(err)
	common := l.Common
	common.Client, common.Operator = m.GetClient(), manifest.Operator{Image: "registry.example/holdfast-operator:1"}
	l.check(Setup(m, common))
	t, done := l.t, make(chan error)
	go func() { done <- m.Start(t.Context()) }()
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// addNode does what a kubelet would do for a host with an empty disk.
func (l liveFixture) addNode(name string) {
	n := l.sim.AddNode(name, 1<<20)
	n.Stop()
	simhost.NewLVM(n.Machine)
	n.Machine.AddDisk("/dev/nvme1n1", name, 10<<30)
	n.Start(slog.New(slog.DiscardHandler))
	l.create(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}})
	pod := parseYAML[corev1.Pod](l.t, `{metadata: {name: `+name+`, namespace: `+ns+`, labels: {`+manifest.NodeLabel+
		`: `+nodename.Short(name)+`}}, spec: {containers: [{name: a, image: a}]}}`)
	l.create(pod)
	pod.Status.Phase, pod.Status.PodIP = corev1.PodRunning, n.Address
	l.check(l.Status().Update(l.t.Context(), pod))
}

const (
	piraeusAPI     = "/apis/piraeus.io/v1/"
	appsAPI        = "/apis/apps/v1/namespaces/" + ns + "/"
	eventsByReason = "/api/v1/events?fieldSelector=reason="
)

func (l liveFixture) testPools() {
	for _, n := range []string{"n1", "n2", "n3"} {
		l.addNode(n)
		l.waitFor(piraeusAPI+"linstorsatellites/"+n, `"status":"True","type":"Configured"`)
	}
	l.waitFor(eventsByReason+"StoragePoolPlanned", "create device-pool drbdpool/thinpool on n1")
	l.waitFor(appsAPI+"daemonsets/linstor-satellite.n1",
		`"image":"registry.example/drbd9-jammy:v9","env":[{"name":"LB_HOW","value":"compile"}`)
	l.waitFor(appsAPI+"deployments/linstor-controller", `"app.kubernetes.io/instance":"linstor-op-cs"`)
	l.waitFor(appsAPI+"deployments/linstor-controller", "registry.example/holdfast-controller:1")
	l.waitFor("/api/v1/namespaces/"+ns+"/secrets/"+monitoringSecret, `"token":"`)
	l.waitFor(appsAPI+"daemonsets/linstor-csi-node", manifest.NodeTokenSecret)
	l.waitFor("/apis/policy/v1/namespaces/"+ns+"/poddisruptionbudgets/linstor-controller", `"maxUnavailable":1`)
}

func (l liveFixture) testValidation() {
	const satellites = "{kind: LinstorSatelliteConfiguration, metadata: {name: bad}, spec: {"
	for text, want := range map[string]string{
		satellites +
			`storagePools: [{name: pool}]}}`: "set exactly one of",
		satellites + `storagePools: [{name: pool, filePool: {directory: ` +
			`/a/../etc}}]}}`: "specify an absolute path",
		satellites + `storagePools: [{name: pool, filePool: {}, source: {hostDevices: ` +
			`[/dev/a]}}]}}`: "remove source",
		satellites + `storagePools: [{name: pool, lvmPool: {}, source: {hostDevices: ` +
			`[/dev/../a]}}]}}`: "hostDevices[0]",
		satellites + `storagePools: [{name: pool, lvmPool: {volumeGroup: ` +
			`--force}}]}}`: "volumeGroup",
		satellites + `properties: [{name: a, value: b, valueFrom: {nodeFieldRef: ` +
			`metadata.name}}]}}`: "set only one of",
		satellites + `properties: [{name: a, valueFrom: {nodeFieldRef: ` +
			`spec.taints}}]}}`: "nodeFieldRef",
		satellites + `evacuationStrategy: ` +
			`{attachedVolumeReattachTimeout: soon}}}`: "specify a duration",
		`{kind: LinstorSatelliteConfiguration, metadata: {name: linstor-op}, spec: {storagePools: [{name: lvm-thin, ` +
			`lvmThinPool: {thinPool: b}}]}}`: "thinPool cannot be changed",
		`{kind: LinstorNodeConnection, metadata: {name: bad}, spec: {selector: [{matchLabels: [{key: a, op: ` +
			`In}]}]}}`: "specify values",
	} {
		if err := l.apply(text); !strings.Contains(fmt.Sprint(err), want) {
			l.t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
	kubetest.Eventually(l.t, "unknown: storagepol", func() string {
		return fmt.Sprint(l.Create(l.t.Context(),
			l.parse(`{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: bad}, provisioner: `+
				`linstor.csi.linbit.com, parameters: {storagePol: a}}`), client.DryRunAll))
	})
	missing := satellites + `storagePools: [{name: pool, lvmPool: {}, source: {hostDevices: [/dev/missing]}}]}}`
	l.check(l.apply(missing))
	l.waitFor(piraeusAPI+"linstorsatellites/n1", "there is no such block device")
	l.check(l.Delete(l.t.Context(), l.parse(missing)))
}

func (l liveFixture) testWorkloads() {
	l.check(l.Delete(l.t.Context(), &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{
		Name:      "ha-controller",
		Namespace: ns,
	}}))
	l.waitFor(appsAPI+"daemonsets/ha-controller", `"kind":"DaemonSet"`)
	// Changing the selector simulates taking over the workloads of the Piraeus operator.
	l.check(l.apply(`{kind: LinstorCluster, metadata: {name: linstor-op}, spec: {affinityController: {enabled: false}, patches: [{target: {kind: DaemonSet, name: ha-controller},
		patch: '[{"op": "add", "path": "/spec/selector/matchLabels/app.kubernetes.io~1name", "value": "piraeus-datastore"}]'}]}}`))
	l.waitFor(appsAPI+"daemonsets/ha-controller",
		`"matchLabels":{"app.kubernetes.io/component":"ha-controller","app.kubernetes.io/name"`)
	l.waitFor(appsAPI+"deployments/linstor-affinity-controller", "NotFound")
}

func (l liveFixture) testDuplicates() {
	l.check(l.apply(`{kind: LinstorCluster, metadata: {name: again}}`))
	l.waitFor(piraeusAPI+"linstorclusters/again", "LinstorCluster linstor-op already exists")
	second := &Cluster{Common: l.Common}
	second.Namespace = "default"
	_, err := second.Reconcile(l.t.Context(), request("linstor-op"))
	l.check(err)
	l.waitFor(eventsByReason+"SecondOperator", "uninstall the operator in namespace default")
	l.waitFor("/apis/apps/v1/namespaces/default/deployments", `"items":[]`)
}

func (l liveFixture) testReplacement() {
	l.check(l.apply(`{kind: LinstorSatelliteConfiguration, metadata: {name: policy}, spec: ` +
		`{deletionPolicy: Evacuate}}`))
	l.waitFor(piraeusAPI+"linstorsatellites/n1", satelliteFinalizer)
	l.sim.Must("POST", "/v1/resource-groups", api.ResourceGroup{
		Name:         "three",
		SelectFilter: &api.AutoSelectFilter{PlaceCount: new(api.FlexInt(3))},
	})
	l.sim.Must("POST", "/v1/resource-groups/three/spawn", api.ResourceGroupSpawn{
		ResourceDefinitionName: "web",
		VolumeSizes:            []int64{4096},
	})
	l.sim.Must("POST", "/v1/resource-groups/three/spawn", api.ResourceGroupSpawn{
		ResourceDefinitionName: "single",
		VolumeSizes:            []int64{4096},
		SelectFilter: &api.AutoSelectFilter{
			PlaceCount:   new(api.FlexInt(1)),
			NodeNameList: []string{"n1"},
			LayerStack:   []string{"storage"},
		},
	})
	l.addNode("n4")
	l.waitFor(piraeusAPI+"linstorsatellites/n4", `"status":"True","type":"Configured"`)
	l.sim.Node("n1").Stop()
	l.sim.Node("n1").Machine.PowerLoss(0)
	l.check(l.Delete(l.t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}}))
	l.waitFor(eventsByReason+"NodeReplacementPlanned", "create resource web on n4")
	l.waitFor(piraeusAPI+"linstorsatellites/n1", "the only copy of volume single")

	l.sim.Node("n1").Start(slog.New(slog.DiscardHandler))
	l.create(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}})
	l.waitFor(eventsByReason+"RestorePlanned", "belongs to the cluster again")
	l.waitFor(piraeusAPI+"linstorsatellites/n1", `"message":"ONLINE"`)
}

func (l liveFixture) testUninstall() {
	l.check(l.apply(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: web}, spec: {accessModes: ` +
		`[ReadWriteOnce], capacity: {storage: 4Mi}, csi: {driver: linstor.csi.linbit.com, volumeHandle: web}}}`))
	tryDeletion := func(text string) func() string {
		return func() string { return fmt.Sprint(l.Delete(l.t.Context(), l.parse(text), client.DryRunAll)) }
	}
	protected := []string{`{kind: LinstorCluster, metadata: {name: linstor-op}}`,
		`{apiVersion: v1, kind: Namespace, metadata: {name: ` + ns + `}}`,
		`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: ` +
			`databasechunks.internal.holdfast-storage.github.io}}`}
	chunk := `{apiVersion: internal.holdfast-storage.github.io/v1, kind: DatabaseChunk, metadata: {name: head, ` +
		`namespace: ` + ns + `}}`
	l.check(l.apply(chunk))
	protected = append(protected, chunk,
		`{apiVersion: apps/v1, kind: Deployment, metadata: {name: piraeus-operator-controller-manager, namespace: `+ns+
			`}}`,
		`{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: `+
			`piraeus-operator-controller-manager}}`)
	const admission = "/apis/admissionregistration.k8s.io/v1/"
	for kind, path := range map[string]string{
		"ValidatingAdmissionPolicy":        "validatingadmissionpolicies",
		"ValidatingAdmissionPolicyBinding": "validatingadmissionpolicybindings",
	} {
		l.waitFor(admission+path+"/"+guardName, guardFinalizer)
		l.check(l.Delete(l.t.Context(),
			l.parse(`{apiVersion: admissionregistration.k8s.io/v1, kind: `+kind+`, metadata: {name: `+guardName+`}}`)))
		l.waitFor(admission+path+"/"+guardName, "deletionTimestamp")
	}
	for _, text := range protected {
		kubetest.Eventually(l.t, "delete them first", tryDeletion(text))
	}
	account := rest.ImpersonationConfig{UserName: "system:serviceaccount:" + ns + ":linstor-controller"}
	controller, err := client.New(&rest.Config{
		Host:        l.server,
		Impersonate: account,
	}, client.Options{Scheme: l.Scheme()})
	l.check(err)
	l.check(controller.Delete(l.t.Context(), l.parse(chunk)))
	kubetest.Eventually(l.t, "<nil>",
		tryDeletion(`{apiVersion: v1, kind: Namespace, metadata: {name: kube-node-lease}}`))
	l.check(l.apply(`{kind: LinstorCluster, metadata: {name: linstor-op, annotations: ` +
		`{holdfast.storage/uninstall: "true"}}}`))
	kubetest.Eventually(l.t, "<nil>", tryDeletion(protected[0]))
	l.waitFor(admission+"validatingadmissionpolicies/"+guardName, "NotFound")
	l.waitFor(admission+"validatingadmissionpolicybindings/"+guardName, "NotFound")
}
