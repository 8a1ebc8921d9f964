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

	"github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/deploy"
)

// part is a component with its manifests and the object that its settings change. Container
// is the one that speaks to the storage controller, if any does.
type part struct {
	files                 []string
	kind, name, container string
	// secret has the part's certificate for the API, if that has certificates.
	secret   string
	settings *v1.Component
	off      bool
	// token is the secret with the part's token for the API, if the operator creates that token.
	token string
}

func parts(c *v1.LinstorClusterSpec) []part {
	tls := cmp.Or(c.APITLS, &v1.APITLS{})
	return []part{
		{files: []string{"controller.yaml", "controller-rbac.yaml"}, kind: "Deployment", name: "linstor-controller", container: "linstor-controller", secret: cmp.Or(tls.APISecretName, "linstor-api-tls"), settings: c.Controller, off: c.ExternalController != nil},
		{files: []string{"csi-driver.yaml", "csi-controller.yaml", "csi-controller-rbac.yaml"}, kind: "Deployment", name: "linstor-csi-controller", container: "linstor-csi", secret: cmp.Or(tls.CSIControllerSecretName, "linstor-csi-controller-tls"), settings: c.CSIController, token: ProvisionerTokenSecret},
		{files: []string{"csi-node.yaml"}, kind: "DaemonSet", name: "linstor-csi-node", container: "linstor-csi", secret: cmp.Or(tls.CSINodeSecretName, "linstor-csi-node-tls"), settings: c.CSINode, token: NodeTokenSecret},
		{files: []string{"ha.yaml", "ha-rbac.yaml"}, kind: "DaemonSet", name: "ha-controller", container: "ha-controller", secret: cmp.Or(tls.ClientSecretName, ClientSecret), settings: c.HighAvailabilityController, token: NodeTokenSecret},
		{files: []string{"affinity.yaml", "affinity-rbac.yaml"}, kind: "Deployment", name: "linstor-affinity-controller", container: "linstor-affinity-controller", secret: cmp.Or(tls.AffinityControllerSecretName, "linstor-affinity-controller-tls"), settings: c.AffinityController, token: AffinityTokenSecret},
		{files: []string{"nfs-server.yaml"}, kind: "DaemonSet", name: nfsServer, settings: c.NFSServer},
	}
}

// The secrets with the components' tokens. Only the controller and the operator have the administrator's token.
const (
	// NodeTokenSecret has the role reader.
	NodeTokenSecret = "linstor-node-token"
	// AffinityTokenSecret has the role operator, to save a persistent volume in a property while it is replaced.
	AffinityTokenSecret = "linstor-affinity-controller-token"
	// ProvisionerTokenSecret has the role provisioner.
	ProvisionerTokenSecret = "linstor-csi-controller-token"
)

// controllerLinkSecret has the controller's certificate for the link to the satellites.
const controllerLinkSecret = "linstor-controller-internal-tls"

// localDatabase keeps the controller on the node whose disk has its database.
const localDatabase = `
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

// Cluster gives the objects of a cluster, without its satellites.
func Cluster(s Settings, c *v1.LinstorClusterSpec) ([]*unstructured.Unstructured, error) {
	s.Repository = cmp.Or(c.Repository, s.Repository)
	files := []string{"node-rbac.yaml", "satellite-metrics.yaml"}
	var patches []v1.Patch
	if s.LocalDatabase && c.ExternalController == nil {
		if c.Controller != nil && c.Controller.Replicas != nil && *c.Controller.Replicas > 1 {
			return nil, errors.New("field controller.replicas: the database is on the disk of one node, where one controller can use it; remove the field")
		}
		patches = append(patches, v1.Patch{Patch: localDatabase})
	}
	for _, p := range parts(c) {
		if p.off || !enabled(p.settings) {
			continue
		}
		files = append(files, p.files...)
		add, err := p.patches(c)
		if err != nil {
			return nil, err
		}
		patches = append(patches, add...)
		if p.name == "linstor-csi-controller" && enabled(c.NFSServer) {
			one, err := merge(p.kind, p.name, podSpec{Containers: []container{{Name: p.container, Env: []corev1.EnvVar{{Name: "NFS_SERVICE_NAMESPACE", Value: s.Namespace}}}}})
			if err != nil {
				return nil, err
			}
			patches = append(patches, one)
		}
		if s.Snapshots && p.name == "linstor-csi-controller" {
			add, err := p.snapshots(s.SnapshotSecrets)
			if err != nil {
				return nil, err
			}
			patches = append(patches, add...)
		}
	}
	if c.APITLS != nil && c.ExternalController == nil {
		files = append(files, "controller-tls.yaml")
	}
	policies, admit, err := nfsPolicies(s)
	if err != nil {
		return nil, err
	}
	out, err := render(s, append(files, policies...), slices.Concat(patches, admit, c.Patches))
	if t := c.InternalTLS; t != nil && t.CertManager != nil && c.ExternalController == nil {
		out = append(out, request(s, t.CertManager, cmp.Or(t.SecretName, controllerLinkSecret), []any{"client auth"}, "linstor-controller"))
	}
	return append(out, certificates(s, c)...), err
}

// snapshots adds the snapshotter to the CSI controller, and lets it read secrets of these names.
func (p part) snapshots(secrets []string) ([]v1.Patch, error) {
	sidecar, err := fs.ReadFile(deploy.Files, "snapshots/snapshotter.yaml")
	if err != nil {
		return nil, fmt.Errorf("read the snapshots' manifest: %w", err)
	}
	out := []v1.Patch{{Patch: string(sidecar), Target: &v1.Selector{Kind: p.kind, Name: p.name}}}
	if len(secrets) == 0 {
		return out, nil // a rule without names is for all secrets
	}
	rule := object{"apiGroups": []string{""}, "resources": []string{"secrets"}, "verbs": []string{"get"}, "resourceNames": secrets}
	grant, err := json.Marshal([]object{{"op": "add", "path": "/rules/-", "value": rule}})
	if err != nil {
		return nil, fmt.Errorf("write the rule for the snapshots' secrets: %w", err)
	}
	return append(out, v1.Patch{Patch: string(grant), Target: &v1.Selector{Kind: "ClusterRole", Name: p.name}}), nil
}

// enabled tells whether a component is wanted; it is unless somebody says no.
func enabled(c *v1.Component) bool { return c == nil || c.Enabled == nil || *c.Enabled }

func (p part) patches(c *v1.LinstorClusterSpec) ([]v1.Patch, error) {
	var out []v1.Patch
	if p.kind == "DaemonSet" {
		one, err := merge(p.kind, p.name, podSpec{NodeSelector: c.NodeSelector, Affinity: required(c.NodeAffinity), Tolerations: tolerations(c.Tolerations)})
		if err != nil {
			return nil, err
		}
		out = append(out, one)
	}
	if c.ExternalController != nil && p.name != "linstor-controller" && p.container != "" {
		env := []corev1.EnvVar{{Name: "LS_CONTROLLERS", Value: c.ExternalController.URL}}
		one, err := merge(p.kind, p.name, podSpec{Containers: []container{{Name: p.container, Env: env}}})
		if err != nil {
			return nil, err
		}
		out = append(out, one)
	}
	if p.token != "" {
		token := fmt.Appendf(nil, `{"spec":{"volumes":[{"name":"token","secret":{"secretName":%q}}]}}`, p.token)
		out = append(out, template(p.kind, p.name, token))
	}
	if c.APITLS != nil && p.container != "" {
		one, err := merge(p.kind, p.name, p.secured(c))
		if err != nil {
			return nil, err
		}
		out = append(out, one)
	}
	if OwnCertificates(c.InternalTLS) && p.name == "linstor-controller" {
		one, err := merge(p.kind, p.name, linked(p.container, "SATELLITES", controllerLinkSecret, c.InternalTLS))
		if err != nil {
			return nil, err
		}
		out = append(out, one)
	}
	if c.LinstorPassphraseSecret != "" && p.name == "linstor-controller" {
		env := []corev1.EnvVar{{Name: "MASTER_PASSPHRASE", ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{
			LocalObjectReference: corev1.LocalObjectReference{Name: c.LinstorPassphraseSecret}, Key: "MASTER_PASSPHRASE"}}}}
		one, err := merge(p.kind, p.name, podSpec{Containers: []container{{Name: p.container, Env: env}}})
		if err != nil {
			return nil, err
		}
		out = append(out, one)
	}
	if p.settings != nil && p.settings.Replicas != nil && p.kind == "Deployment" {
		out = append(out, v1.Patch{Patch: fmt.Sprintf(`{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":%q},"spec":{"replicas":%d}}`, p.name, *p.settings.Replicas)})
	}
	if p.settings != nil && p.settings.PodTemplate != nil {
		out = append(out, template(p.kind, p.name, p.settings.PodTemplate.Raw))
	}
	return out, nil
}

// podSpec is the part of a pod that the operator changes. The type of Kubernetes would
// write empty fields too, and they would count as a change.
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

// tolerations adds those of the daemons to the users', which would take their place.
func tolerations(add []corev1.Toleration) []corev1.Toleration {
	if len(add) == 0 {
		return nil
	}
	out := slices.Clone(add)
	for _, key := range []string{"drbd.linbit.com/lost-quorum", "drbd.linbit.com/force-io-error", corev1.TaintNodeOutOfService} {
		out = append(out, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule})
	}
	return out
}

func required(s *corev1.NodeSelector) *corev1.Affinity {
	if s == nil {
		return nil
	}
	return &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: s}}
}

func merge(kind, name string, pod podSpec) (v1.Patch, error) {
	data, err := json.Marshal(map[string]any{"spec": pod})
	if err != nil {
		return v1.Patch{}, fmt.Errorf("write the settings of %s: %w", name, err)
	}
	return template(kind, name, data), nil
}

func template(kind, name string, pod []byte) v1.Patch {
	return v1.Patch{Patch: fmt.Sprintf(`{"apiVersion":"apps/v1","kind":%q,"metadata":{"name":%q},"spec":{"template":%s}}`, kind, name, pod)}
}
