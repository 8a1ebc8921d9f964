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
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
	"github.com/holdfast-storage/holdfast/test/dbserver"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// live is the operator, installed from its chart and with the permissions of its account, on a real API server.
type live struct {
	*bed
	server, charts string
}

// TestOnAPIServer goes through an installation's life. The parts share one API server, which is slow to start.
func TestOnAPIServer(t *testing.T) {
	for _, program := range []string{"helm", "kubectl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	ctrl.SetLogger(logr.Discard())
	l := live{bed: start(t), server: "http://" + dbserver.Kubernetes(t).Addr, charts: t.TempDir()}
	l.install()
	for _, part := range []struct {
		name string
		run  func(live)
	}{
		{"values of version 1 give pools on devices", live.pools},
		{"bad objects are refused", live.validation},
		{"workloads are repaired and pruned", live.workloads},
		{"a second cluster and a second operator do nothing", live.rivals},
		{"a deleted node is replaced, and restored when it returns", live.replacement},
		{"uninstalling is refused while volumes are left", live.uninstall},
	} {
		if !t.Run(part.name, func(t *testing.T) { l.t = t; part.run(l) }) {
			return
		}
	}
}

func (l live) ok(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l live) command(stdin string, argv ...string) string {
	l.t.Helper()
	c := exec.Command(argv[0], argv[1:]...)
	var complaints strings.Builder
	c.Stdin, c.Stderr = strings.NewReader(stdin), &complaints
	out, err := c.Output()
	if err != nil {
		l.t.Fatalf("%v: %v\n%s", argv, err, &complaints)
	}
	return string(out)
}

func (l live) parse(text string) *unstructured.Unstructured {
	u := &unstructured.Unstructured{Object: *object[map[string]any](l.t, text)}
	u.SetAPIVersion(cmp.Or(u.GetAPIVersion(), "piraeus.io/v1"))
	return u
}

func (l live) apply(text string) error {
	return l.Apply(l.t.Context(), client.ApplyConfigurationFromUnstructured(l.parse(text)), client.FieldOwner("test"), client.ForceOwnership)
}

// shows waits until the API server's answer for a path has a text.
func (l live) shows(path, want string) {
	l.t.Helper()
	kubetest.Eventually(l.t, want, func() string {
		answer, err := http.Get(l.server + path)
		l.ok(err)
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		l.ok(err)
		return string(text)
	})
}

const version1Values = `
operator:
  satelliteSet:
    kernelModuleInjectionMode: Compile
    kernelModuleInjectionImage: registry.example/drbd9-jammy:v9
    storagePools: {lvmThinPools: [{name: lvm-thin, thinVolume: thinpool, volumeGroup: drbdpool, devicePaths: [/dev/nvme1n1]}]}
stork: {enabled: false}
haController: {replicas: 3}
`

func (l live) install() {
	var err error
	l.Client, err = client.New(&rest.Config{Host: l.server, QPS: -1}, client.Options{Scheme: l.Scheme()})
	l.ok(err)
	l.ok(l.apply(`{apiVersion: v1, kind: Namespace, metadata: {name: ` + ns + `}}`))
	l.ok(l.apply(`{apiVersion: v1, kind: ServiceAccount, metadata: {name: default, namespace: ` + ns + `}}`))
	l.ok(l.apply(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: servicemonitors.monitoring.coreos.com}, spec: {group: monitoring.coreos.com,
		scope: Namespaced, names: {kind: ServiceMonitor, plural: servicemonitors}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}`))
	l.command("", "../../../deploy/package.sh", l.charts, "1.0.0", "1", "registry.example")
	l.command(version1Values, "helm", "install", "--kubeconfig", os.DevNull, "--kube-apiserver", l.server, "-n", ns, "-f", "-", "linstor-op", l.charts+"/linstor-1.0.0.tgz")
	monitoring := l.command("{monitoring: {enabled: true}, linstorCluster: {apiTLS: {}}}", "helm", "template", "--kube-version", "1.34.0", "-f", "-", l.charts+"/linbit-sds-1.0.0.tgz")
	if !strings.Contains(monitoring, "port: secure-api") || !strings.Contains(monitoring, "kind: PrometheusRule") {
		l.t.Errorf("with apiTLS the monitoring is\n%s", monitoring)
	}

	account := rest.ImpersonationConfig{UserName: "system:serviceaccount:" + ns + ":piraeus-operator-controller-manager"}
	m, err := ctrl.NewManager(&rest.Config{Host: l.server, QPS: -1, Impersonate: account}, ctrl.Options{Scheme: l.Scheme(), Metrics: metrics.Options{BindAddress: "0"},
		Controller: config.Controller{SkipNameValidation: new(true)}, Cache: cache.Options{DefaultNamespaces: map[string]cache.Config{ns: {}}}})
	l.ok(err)
	common := l.Common
	common.Client, common.Operator = m.GetClient(), manifest.Operator{Image: "registry.example/holdfast-operator:1"}
	l.ok(Setup(m, common))
	t, ended := l.t, make(chan error)
	go func() { ended <- m.Start(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// addNode does what a kubelet would for a machine with an empty disk.
func (l live) addNode(name string) {
	n := l.machines.AddNode(name, 1<<20)
	n.Stop()
	simhost.NewLVM(n.Machine)
	n.Machine.AddDisk("/dev/nvme1n1", name, 10<<30)
	n.Start(slog.New(slog.DiscardHandler))
	l.create(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}})
	pod := object[corev1.Pod](l.t, `{metadata: {name: `+name+`, namespace: `+ns+`, labels: {`+manifest.NodeLabel+`: `+name+`}}, spec: {containers: [{name: a, image: a}]}}`)
	l.create(pod)
	pod.Status.Phase, pod.Status.PodIP = corev1.PodRunning, n.Address
	l.ok(l.Status().Update(l.t.Context(), pod))
}

const (
	ownObjects = "/apis/piraeus.io/v1/"
	workloads  = "/apis/apps/v1/namespaces/" + ns + "/"
	events     = "/api/v1/events?fieldSelector=reason="
)

func (l live) pools() {
	for _, n := range []string{"n1", "n2", "n3"} {
		l.addNode(n)
		l.shows(ownObjects+"linstorsatellites/"+n, `"status":"True","type":"Configured"`)
	}
	l.shows(events+"StoragePoolPlanned", "create device-pool drbdpool/thinpool on n1")
	l.shows(workloads+"daemonsets/linstor-satellite.n1", `"image":"registry.example/drbd9-jammy:v9","env":[{"name":"LB_HOW","value":"compile"}`)
	l.shows(workloads+"deployments/linstor-controller", `"app.kubernetes.io/instance":"linstor-op-cs"`)
	l.shows(workloads+"deployments/linstor-controller", "registry.example/holdfast-controller:1")
	l.shows("/api/v1/namespaces/"+ns+"/secrets/"+monitoringSecret, `"token":"`)
	l.shows(workloads+"daemonsets/linstor-csi-node", manifest.NodeTokenSecret)
	l.shows("/apis/policy/v1/namespaces/"+ns+"/poddisruptionbudgets/linstor-controller", `"maxUnavailable":1`)
}

func (l live) validation() {
	const satellites = "{kind: LinstorSatelliteConfiguration, metadata: {name: bad}, spec: {"
	for text, want := range map[string]string{
		satellites + `storagePools: [{name: pool}]}}`:                                                                                               "set exactly one of",
		satellites + `storagePools: [{name: pool, filePool: {directory: /a/../etc}}]}}`:                                                             "give an absolute path",
		satellites + `storagePools: [{name: pool, filePool: {}, source: {hostDevices: [/dev/a]}}]}}`:                                                "remove source",
		satellites + `storagePools: [{name: pool, lvmPool: {}, source: {hostDevices: [/dev/../a]}}]}}`:                                              "hostDevices[0]",
		satellites + `storagePools: [{name: pool, lvmPool: {volumeGroup: --force}}]}}`:                                                              "volumeGroup",
		satellites + `properties: [{name: a, value: b, valueFrom: {nodeFieldRef: metadata.name}}]}}`:                                                "set only one of",
		satellites + `properties: [{name: a, valueFrom: {nodeFieldRef: spec.taints}}]}}`:                                                            "nodeFieldRef",
		satellites + `evacuationStrategy: {attachedVolumeReattachTimeout: soon}}}`:                                                                  "give a duration",
		`{kind: LinstorSatelliteConfiguration, metadata: {name: linstor-op}, spec: {storagePools: [{name: lvm-thin, lvmThinPool: {thinPool: b}}]}}`: "thinPool cannot be changed",
		`{kind: LinstorNodeConnection, metadata: {name: bad}, spec: {selector: [{matchLabels: [{key: a, op: In}]}]}}`:                               "give values",
	} {
		if err := l.apply(text); !strings.Contains(fmt.Sprint(err), want) {
			l.t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
	kubetest.Eventually(l.t, "unknown: storagepol", func() string {
		return fmt.Sprint(l.Create(l.t.Context(), l.parse(`{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: bad}, provisioner: linstor.csi.linbit.com, parameters: {storagePol: a}}`), client.DryRunAll))
	})
	missing := satellites + `storagePools: [{name: pool, lvmPool: {}, source: {hostDevices: [/dev/missing]}}]}}`
	l.ok(l.apply(missing))
	l.shows(ownObjects+"linstorsatellites/n1", "there is no such block device")
	l.ok(l.Delete(l.t.Context(), l.parse(missing)))
}

func (l live) workloads() {
	l.ok(l.Delete(l.t.Context(), &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Name: "ha-controller", Namespace: ns}}))
	l.shows(workloads+"daemonsets/ha-controller", `"kind":"DaemonSet"`)
	// A changed selector is what the workloads of the piraeus operator get.
	l.ok(l.apply(`{kind: LinstorCluster, metadata: {name: linstor-op}, spec: {affinityController: {enabled: false}, patches: [{target: {kind: DaemonSet, name: ha-controller},
		patch: '[{"op": "add", "path": "/spec/selector/matchLabels/app.kubernetes.io~1name", "value": "piraeus-datastore"}]'}]}}`))
	l.shows(workloads+"daemonsets/ha-controller", `"matchLabels":{"app.kubernetes.io/component":"ha-controller","app.kubernetes.io/name"`)
	l.shows(workloads+"deployments/linstor-affinity-controller", "NotFound")
}

func (l live) rivals() {
	l.ok(l.apply(`{kind: LinstorCluster, metadata: {name: again}}`))
	l.shows(ownObjects+"linstorclusters/again", "LinstorCluster linstor-op exists already")
	second := &Cluster{Common: l.Common}
	second.Namespace = "default"
	_, err := second.Reconcile(l.t.Context(), request("linstor-op"))
	l.ok(err)
	l.shows(events+"SecondOperator", "uninstall the operator in namespace default")
	l.shows("/apis/apps/v1/namespaces/default/deployments", `"items":[]`)
}

func (l live) replacement() {
	l.ok(l.apply(`{kind: LinstorSatelliteConfiguration, metadata: {name: policy}, spec: {deletionPolicy: Evacuate}}`))
	l.shows(ownObjects+"linstorsatellites/n1", protection)
	l.machines.Must("POST", "/v1/resource-groups", api.ResourceGroup{Name: "three", SelectFilter: &api.AutoSelectFilter{PlaceCount: new(api.FlexInt(3))}})
	l.machines.Must("POST", "/v1/resource-groups/three/spawn", api.ResourceGroupSpawn{ResourceDefinitionName: "web", VolumeSizes: []int64{4096}})
	l.machines.Must("POST", "/v1/resource-groups/three/spawn", api.ResourceGroupSpawn{ResourceDefinitionName: "single", VolumeSizes: []int64{4096},
		SelectFilter: &api.AutoSelectFilter{PlaceCount: new(api.FlexInt(1)), NodeNameList: []string{"n1"}, LayerStack: []string{"storage"}}})
	l.addNode("n4")
	l.shows(ownObjects+"linstorsatellites/n4", `"status":"True","type":"Configured"`)
	l.machines.Node("n1").Stop()
	l.machines.Node("n1").Machine.PowerLoss(0)
	l.ok(l.Delete(l.t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}}))
	l.shows(events+"NodeReplacementPlanned", "create resource web on n4")
	l.shows(ownObjects+"linstorsatellites/n1", "the only copy of volume single")

	l.machines.Node("n1").Start(slog.New(slog.DiscardHandler))
	l.create(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}})
	l.shows(events+"RestorePlanned", "belongs to the cluster again")
	l.shows(ownObjects+"linstorsatellites/n1", `"message":"ONLINE"`)
}

func (l live) uninstall() {
	l.ok(l.apply(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: web}, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 4Mi}, csi: {driver: linstor.csi.linbit.com, volumeHandle: web}}}`))
	deletion := func(text string) func() string {
		return func() string { return fmt.Sprint(l.Delete(l.t.Context(), l.parse(text), client.DryRunAll)) }
	}
	needed := []string{`{kind: LinstorCluster, metadata: {name: linstor-op}}`, `{apiVersion: v1, kind: Namespace, metadata: {name: ` + ns + `}}`,
		`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: databasechunks.internal.holdfast-storage.github.io}}`}
	chunk := `{apiVersion: internal.holdfast-storage.github.io/v1, kind: DatabaseChunk, metadata: {name: head, namespace: ` + ns + `}}`
	l.ok(l.apply(chunk))
	needed = append(needed, chunk, `{apiVersion: apps/v1, kind: Deployment, metadata: {name: piraeus-operator-controller-manager, namespace: `+ns+`}}`,
		`{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: piraeus-operator-controller-manager}}`)
	const admission = "/apis/admissionregistration.k8s.io/v1/"
	for kind, path := range map[string]string{"ValidatingAdmissionPolicy": "validatingadmissionpolicies", "ValidatingAdmissionPolicyBinding": "validatingadmissionpolicybindings"} {
		l.shows(admission+path+"/"+guardName, guardFinalizer)
		l.ok(l.Delete(l.t.Context(), l.parse(`{apiVersion: admissionregistration.k8s.io/v1, kind: `+kind+`, metadata: {name: `+guardName+`}}`)))
		l.shows(admission+path+"/"+guardName, "deletionTimestamp")
	}
	for _, text := range needed {
		kubetest.Eventually(l.t, "delete them first", deletion(text))
	}
	account := rest.ImpersonationConfig{UserName: "system:serviceaccount:" + ns + ":linstor-controller"}
	controller, err := client.New(&rest.Config{Host: l.server, Impersonate: account}, client.Options{Scheme: l.Scheme()})
	l.ok(err)
	l.ok(controller.Delete(l.t.Context(), l.parse(chunk)))
	kubetest.Eventually(l.t, "<nil>", deletion(`{apiVersion: v1, kind: Namespace, metadata: {name: kube-node-lease}}`))
	l.ok(l.apply(`{kind: LinstorCluster, metadata: {name: linstor-op, annotations: {holdfast.storage/uninstall: "true"}}}`))
	kubetest.Eventually(l.t, "<nil>", deletion(needed[0]))
	l.shows(admission+"validatingadmissionpolicies/"+guardName, "NotFound")
}
