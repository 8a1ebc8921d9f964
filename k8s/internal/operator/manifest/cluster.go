package manifest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/deploy"
)

// component describes a component of the cluster: its manifests, and the workload to which its settings
// apply. The field container names the container that connects to the storage controller, if any.
type component struct {
	files                 []string
	kind, name, container string
	// tlsSecret names the secret with the component's certificate, which is used if the API has TLS.
	tlsSecret string
	settings  *v1.Component
	disabled  bool
	// tokenSecret names the secret with the component's API token, if the operator creates that token.
	tokenSecret string
}

func components(c *v1.LinstorClusterSpec) []component {
	tls := cmp.Or(c.APITLS, &v1.APITLS{})
	return []component{
		{
			files:     []string{"controller.yaml", "controller-rbac.yaml"},
			kind:      "Deployment",
			name:      "linstor-controller",
			container: "linstor-controller",
			tlsSecret: cmp.Or(tls.APISecretName, "linstor-api-tls"),
			settings:  c.Controller,
			disabled:  c.ExternalController != nil,
		},
		{
			files:       []string{"csi-driver.yaml", "csi-controller.yaml", "csi-controller-rbac.yaml"},
			kind:        "Deployment",
			name:        "linstor-csi-controller",
			container:   "linstor-csi",
			tlsSecret:   cmp.Or(tls.CSIControllerSecretName, "linstor-csi-controller-tls"),
			settings:    c.CSIController,
			tokenSecret: ProvisionerTokenSecret,
		},
		{
			files:       []string{"csi-node.yaml"},
			kind:        "DaemonSet",
			name:        "linstor-csi-node",
			container:   "linstor-csi",
			tlsSecret:   cmp.Or(tls.CSINodeSecretName, "linstor-csi-node-tls"),
			settings:    c.CSINode,
			tokenSecret: NodeTokenSecret,
		},
		{
			files:       []string{"ha.yaml", "ha-rbac.yaml"},
			kind:        "DaemonSet",
			name:        "ha-controller",
			container:   "ha-controller",
			tlsSecret:   cmp.Or(tls.ClientSecretName, ClientSecret),
			settings:    c.HighAvailabilityController,
			tokenSecret: NodeTokenSecret,
		},
		{
			files:       []string{"affinity.yaml", "affinity-rbac.yaml"},
			kind:        "Deployment",
			name:        "linstor-affinity-controller",
			container:   "linstor-affinity-controller",
			tlsSecret:   cmp.Or(tls.AffinityControllerSecretName, "linstor-affinity-controller-tls"),
			settings:    c.AffinityController,
			tokenSecret: AffinityTokenSecret,
		},
		{files: []string{"nfs-server.yaml"}, kind: "DaemonSet", name: nfsServerName, settings: c.NFSServer},
	}
}

// Secrets with the API tokens of the components. Only the controller and the operator have the
// administrator's token.
const (
	// NodeTokenSecret holds a token with the role reader.
	NodeTokenSecret = "linstor-node-token"
	// AffinityTokenSecret holds a token with the role operator. The affinity controller needs that role to
	// save a persistent volume in a property while it replaces the persistent volume.
	AffinityTokenSecret = "linstor-affinity-controller-token"
	// ProvisionerTokenSecret holds a token with the role provisioner.
	ProvisionerTokenSecret = "linstor-csi-controller-token"
)

// controllerLinkSecret holds the controller's certificate for the connections to the satellites.
const controllerLinkSecret = "linstor-controller-internal-tls"

// localDatabasePatch pins the controller to the node whose disk holds its database.
const localDatabasePatch = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: linstor-controller}
spec:
  template:
    spec:
      securityContext: {runAsNonRoot: false, runAsUser: 0}
      nodeSelector: {holdfast.storage/controller: "true"}
      containers:
      - name: linstor-controller
        env:
        - {name: HOLDFAST_DB_CONNECTION_URL, $patch: delete}
      volumes:
      - name: database
        emptyDir: null
        hostPath: {path: /var/lib/holdfast, type: DirectoryOrCreate}
`

// rollingControllerPatch replaces several controllers one at a time. A pod keeps serving until the nodes have removed
// it from the Service; on SIGTERM, a leader then hands over to a standby.
const rollingControllerPatch = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: linstor-controller}
spec:
  minReadySeconds: 5
  strategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 0, maxSurge: 1}}
  template:
    spec:
      containers:
      - name: linstor-controller
        lifecycle: {preStop: {sleep: {seconds: 5}}}
`

// RenderCluster renders the objects of a cluster, except for its satellites.
func RenderCluster(s Settings, c *v1.LinstorClusterSpec) ([]*unstructured.Unstructured, error) {
	s.Repository = cmp.Or(c.Repository, s.Repository)
	files := []string{"node-rbac.yaml", "satellite-metrics.yaml"}
	var patches []v1.Patch
	if s.LocalDatabase && c.ExternalController == nil {
		if c.Controller != nil && c.Controller.Replicas != nil && *c.Controller.Replicas > 1 {
			return nil, errors.New("field controller.replicas: the database is on the disk of one node, " +
				"so only one controller can use it; remove the field")
		}
		patches = append(patches, v1.Patch{Patch: localDatabasePatch})
	}
	for _, p := range components(c) {
		if p.disabled || !isEnabled(p.settings) {
			continue
		}
		files = append(files, p.files...)
		extra, err := p.patches(c)
		if err != nil {
			return nil, err
		}
		patches = append(patches, extra...)
		if p.name == "linstor-csi-controller" && isEnabled(c.NFSServer) {
			patch, err := podPatch(p.kind, p.name,
				podSpec{Containers: []container{{
					Name: p.container,
					Env:  []corev1.EnvVar{{Name: "NFS_SERVICE_NAMESPACE", Value: s.Namespace}},
				}}})
			if err != nil {
				return nil, err
			}
			patches = append(patches, patch)
		}
		if s.HasSnapshotCRDs && p.name == "linstor-csi-controller" {
			extra, err := p.snapshotPatches(s.SnapshotSecrets)
			if err != nil {
				return nil, err
			}
			patches = append(patches, extra...)
		}
	}
	if c.APITLS != nil && c.ExternalController == nil {
		files = append(files, "controller-tls.yaml")
	}
	policies, policyPatches, err := nfsPolicies(s)
	if err != nil {
		return nil, err
	}
	out, err := render(s, append(files, policies...), slices.Concat(patches, policyPatches, c.Patches))
	if t := c.InternalTLS; t != nil && t.CertManager != nil && c.ExternalController == nil {
		out = append(out, certificateRequest(s, t.CertManager, cmp.Or(t.SecretName, controllerLinkSecret),
			[]any{"client auth"}, "linstor-controller"))
	}
	return append(out, apiCertificateRequests(s, c)...), err
}

// snapshotPatches returns the patches that add the snapshotter sidecar to the CSI controller and allow it to
// read the named secrets.
func (p component) snapshotPatches(secrets []string) ([]v1.Patch, error) {
	sidecar, err := fs.ReadFile(deploy.Files, "snapshots/snapshotter.yaml")
	if err != nil {
		return nil, fmt.Errorf("cannot read the snapshotter manifest: %w", err)
	}
	out := []v1.Patch{{Patch: string(sidecar), Target: &v1.Selector{Kind: p.kind, Name: p.name}}}
	if len(secrets) == 0 {
		return out, nil // a rule without names would match all secrets
	}
	rule := object{
		"apiGroups":     []string{""},
		"resources":     []string{"secrets"},
		"verbs":         []string{"get"},
		"resourceNames": secrets,
	}
	grant, err := json.Marshal([]object{{"op": "add", "path": "/rules/-", "value": rule}})
	if err != nil {
		return nil, fmt.Errorf("cannot encode the rule for snapshot secrets: %w", err)
	}
	return append(out, v1.Patch{Patch: string(grant), Target: &v1.Selector{Kind: "ClusterRole", Name: p.name}}), nil
}

// isEnabled reports whether a component is enabled, which is the default.
func isEnabled(c *v1.Component) bool { return c == nil || c.Enabled == nil || *c.Enabled }

func (p component) patches(c *v1.LinstorClusterSpec) ([]v1.Patch, error) {
	var out []v1.Patch
	if p.kind == "DaemonSet" {
		patch, err := podPatch(p.kind, p.name, p.placement(c))
		if err != nil {
			return nil, err
		}
		out = append(out, patch)
	}
	if c.ExternalController != nil && p.name != "linstor-controller" && p.container != "" {
		env := []corev1.EnvVar{{Name: "LS_CONTROLLERS", Value: c.ExternalController.URL}}
		patch, err := podPatch(p.kind, p.name, podSpec{Containers: []container{{Name: p.container, Env: env}}})
		if err != nil {
			return nil, err
		}
		out = append(out, patch)
	}
	if p.tokenSecret != "" {
		token := fmt.Appendf(nil, `{"spec":{"volumes":[{"name":"token","secret":{"secretName":%q}}]}}`, p.tokenSecret)
		out = append(out, templatePatch(p.kind, p.name, token))
	}
	if c.APITLS != nil && p.container != "" {
		patch, err := podPatch(p.kind, p.name, p.apiTLSPod(c))
		if err != nil {
			return nil, err
		}
		out = append(out, patch)
	}
	if HasUserCertificates(c.InternalTLS) && p.name == "linstor-controller" {
		patch, err := podPatch(p.kind, p.name,
			linkTLSPod(p.container, "SATELLITES", controllerLinkSecret, c.InternalTLS))
		if err != nil {
			return nil, err
		}
		out = append(out, patch)
	}
	if c.LinstorPassphraseSecret != "" && p.name == "linstor-controller" {
		env := []corev1.EnvVar{{
			Name: "MASTER_PASSPHRASE",
			ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{
				LocalObjectReference: corev1.LocalObjectReference{Name: c.LinstorPassphraseSecret},
				Key:                  "MASTER_PASSPHRASE",
			}},
		}}
		patch, err := podPatch(p.kind, p.name, podSpec{Containers: []container{{Name: p.container, Env: env}}})
		if err != nil {
			return nil, err
		}
		out = append(out, patch)
	}
	if p.settings != nil && p.settings.Replicas != nil && p.kind == "Deployment" {
		out = append(out, v1.Patch{
			Patch: fmt.Sprintf(`{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":%q},`+
				`"spec":{"replicas":%d}}`, p.name, *p.settings.Replicas),
		})
		if p.name == "linstor-controller" && *p.settings.Replicas > 1 {
			out = append(out, v1.Patch{Patch: rollingControllerPatch})
		}
	}
	if p.settings != nil && p.settings.PodTemplate != nil {
		out = append(out, templatePatch(p.kind, p.name, p.settings.PodTemplate.Raw))
	}
	return out, nil
}

// placement returns where the pods of a DaemonSet run. The NFS servers are placed like applications: they must leave
// a node that has failed.
func (p component) placement(c *v1.LinstorClusterSpec) podSpec {
	if p.name == nfsServerName {
		return podSpec{
			NodeSelector: c.NodeSelector,
			Affinity:     requiredAffinity(c.NodeAffinity),
			Tolerations:  withDefaultTolerations(c.Tolerations),
		}
	}
	return podSpec{
		NodeSelector: map[string]string{StorageNodeLabel: "true"},
		Tolerations:  []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
	}
}

// podSpec holds the fields of a pod that the operator patches. corev1.PodSpec would also marshal empty
// fields, which a patch would treat as changes.
type podSpec struct {
	NodeSelector   map[string]string   `json:"nodeSelector,omitempty"`
	Affinity       *corev1.Affinity    `json:"affinity,omitempty"`
	Tolerations    []corev1.Toleration `json:"tolerations,omitempty"`
	Containers     []container         `json:"containers,omitempty"`
	InitContainers []container         `json:"initContainers,omitempty"`
	Volumes        []corev1.Volume     `json:"volumes,omitempty"`
}

type container struct {
	Name         string               `json:"name"`
	Env          []corev1.EnvVar      `json:"env,omitempty"`
	VolumeMounts []corev1.VolumeMount `json:"volumeMounts,omitempty"`
}

// withDefaultTolerations appends the default tolerations of the DaemonSets to the user's tolerations, which
// would otherwise replace them.
func withDefaultTolerations(extra []corev1.Toleration) []corev1.Toleration {
	if len(extra) == 0 {
		return nil
	}
	out := slices.Clone(extra)
	for _, key := range []string{"drbd.linbit.com/lost-quorum", "drbd.linbit.com/force-io-error",
		corev1.TaintNodeOutOfService} {
		out = append(out, corev1.Toleration{
			Key:      key,
			Operator: corev1.TolerationOpExists,
			Effect:   corev1.TaintEffectNoSchedule,
		})
	}
	return out
}

func requiredAffinity(s *corev1.NodeSelector) *corev1.Affinity {
	if s == nil {
		return nil
	}
	return &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: s}}
}

func podPatch(kind, name string, pod podSpec) (v1.Patch, error) {
	data, err := json.Marshal(map[string]any{"spec": pod})
	if err != nil {
		return v1.Patch{}, fmt.Errorf("cannot encode the settings of %s: %w", name, err)
	}
	return templatePatch(kind, name, data), nil
}

func templatePatch(kind, name string, pod []byte) v1.Patch {
	return v1.Patch{
		Patch: fmt.Sprintf(`{"apiVersion":"apps/v1","kind":%q,"metadata":{"name":%q},"spec":{"template":%s}}`,
			kind, name, pod),
	}
}
