package manifest

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// ClientSecret is the default name of the secret with the operator's certificate, which the
// agents use too.
const ClientSecret = "linstor-client-tls"

const (
	serverFiles = "/etc/linstor/ssl"
	// clientFiles are for programs whose token is in /etc/linstor, which cannot be written to.
	clientFiles = "/etc/linstor-tls"
	ownFiles    = "/etc/linstor/client"
)

// secured adds the certificates by which a part speaks HTTPS to the storage controller. The
// controller has two: its own, and one for the commands that people run in its container.
func (p part) secured(c *v1.LinstorClusterSpec) podSpec {
	if p.name != "linstor-controller" {
		env := []corev1.EnvVar{{Name: "LS_ROOT_CA_FILE", Value: clientFiles + "/ca.crt"}, {Name: "LS_USER_CERTIFICATE_FILE", Value: clientFiles + "/tls.crt"},
			{Name: "LS_USER_KEY_FILE", Value: clientFiles + "/tls.key"}}
		if c.ExternalController == nil {
			env = append(env, corev1.EnvVar{Name: "LS_CONTROLLERS", Value: "https://linstor-controller:3371"})
		}
		return podSpec{Volumes: []corev1.Volume{certificate("client-tls", p.secret, c.APITLS.CAReference)},
			Containers: []container{{Name: p.container, Env: env, VolumeMounts: []corev1.VolumeMount{{Name: "client-tls", MountPath: clientFiles, ReadOnly: true}}}}}
	}
	return podSpec{
		Volumes: []corev1.Volume{certificate("api-tls", p.secret, c.APITLS.CAReference),
			certificate("client-tls", cmp.Or(c.APITLS.ClientSecretName, ClientSecret), c.APITLS.CAReference),
			{Name: "client-config", VolumeSource: corev1.VolumeSource{ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: "linstor-client-config"}}}}},
		Containers: []container{{Name: p.container,
			Env: []corev1.EnvVar{{Name: "HOLDFAST_HTTPS_ENABLED", Value: "true"}, {Name: "HOLDFAST_HTTPS_CERTIFICATE", Value: serverFiles + "/tls.crt"},
				{Name: "HOLDFAST_HTTPS_KEY", Value: serverFiles + "/tls.key"}, {Name: "HOLDFAST_HTTPS_CA", Value: serverFiles + "/ca.crt"},
				// Every node has a client certificate, so only tokens allow changes.
				{Name: "HOLDFAST_ACCESS_ROLES", Value: "*=reader"}},
			VolumeMounts: []corev1.VolumeMount{{Name: "api-tls", MountPath: serverFiles, ReadOnly: true}, {Name: "client-tls", MountPath: ownFiles, ReadOnly: true},
				{Name: "client-config", MountPath: "/etc/linstor/linstor-client.d", ReadOnly: true}}}},
	}
}

// linkFiles are the certificates that users have around the link between controller and satellites.
const linkFiles = "/etc/linstor-link"

// OwnCertificates tells whether the link is to have certificates of the user's. It has TLS of its own
// at any rate, which goes on within.
func OwnCertificates(t *v1.InternalTLS) bool {
	return t != nil && (t.SecretName != "" || t.CertManager != nil || t.CAReference != nil)
}

// linked adds the certificates for the link to a container, in settings that begin with a section's
// name.
func linked(name, section, secret string, t *v1.InternalTLS) podSpec {
	return podSpec{Volumes: []corev1.Volume{certificate("link-tls", cmp.Or(t.SecretName, secret), t.CAReference)},
		Containers: []container{{Name: name, VolumeMounts: []corev1.VolumeMount{{Name: "link-tls", MountPath: linkFiles, ReadOnly: true}},
			Env: []corev1.EnvVar{{Name: "HOLDFAST_" + section + "_CERTIFICATE", Value: linkFiles + "/tls.crt"}, {Name: "HOLDFAST_" + section + "_KEY", Value: linkFiles + "/tls.key"},
				{Name: "HOLDFAST_" + section + "_CA", Value: linkFiles + "/ca.crt"}}}}}
}

// certificate is a volume with ca.crt, tls.crt and tls.key; the authority may be in another
// object than the certificate.
func certificate(name, secret string, ca *v1.CAReference) corev1.Volume {
	own := corev1.LocalObjectReference{Name: secret}
	pair := []corev1.KeyToPath{{Key: "tls.crt", Path: "tls.crt"}, {Key: "tls.key", Path: "tls.key"}}
	authority := corev1.VolumeProjection{Secret: &corev1.SecretProjection{LocalObjectReference: own, Items: []corev1.KeyToPath{{Key: "ca.crt", Path: "ca.crt"}}}}
	if ca != nil {
		from, items := corev1.LocalObjectReference{Name: ca.Name}, []corev1.KeyToPath{{Key: cmp.Or(ca.Key, "ca.crt"), Path: "ca.crt"}}
		authority = corev1.VolumeProjection{Secret: &corev1.SecretProjection{LocalObjectReference: from, Items: items, Optional: ca.Optional}}
		if ca.Kind == "ConfigMap" {
			authority = corev1.VolumeProjection{ConfigMap: &corev1.ConfigMapProjection{LocalObjectReference: from, Items: items, Optional: ca.Optional}}
		}
	}
	return corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{DefaultMode: new(int32(0o440)),
		Sources: []corev1.VolumeProjection{{Secret: &corev1.SecretProjection{LocalObjectReference: own, Items: pair}}, authority}}}}
}

// request asks cert-manager for a certificate.
func request(s Settings, by *v1.CertManager, secret string, usages []any, names ...any) *unstructured.Unstructured {
	issuer := map[string]any{"name": by.Name, "kind": cmp.Or(by.Kind, "Issuer"), "group": cmp.Or(by.Group, "cert-manager.io")}
	return &unstructured.Unstructured{Object: map[string]any{"apiVersion": "cert-manager.io/v1", "kind": "Certificate",
		"metadata": map[string]any{"name": secret, "namespace": s.Namespace, "labels": map[string]any{"app.kubernetes.io/name": "piraeus-datastore",
			"app.kubernetes.io/instance": s.Instance, "app.kubernetes.io/managed-by": "piraeus-operator"}},
		"spec": map[string]any{"secretName": secret, "issuerRef": issuer, "dnsNames": names, "usages": append([]any{"digital signature", "key encipherment"}, usages...),
			"privateKey": map[string]any{"algorithm": "ECDSA", "rotationPolicy": "Always"}}}}
}

// certificates are the requests to cert-manager for all secrets of the API.
func certificates(s Settings, c *v1.LinstorClusterSpec) []*unstructured.Unstructured {
	if c.APITLS == nil || c.APITLS.CertManager == nil {
		return nil
	}
	one := func(secret, usage string, names ...any) *unstructured.Unstructured {
		return request(s, c.APITLS.CertManager, secret, []any{usage}, names...)
	}
	out := []*unstructured.Unstructured{one(cmp.Or(c.APITLS.ClientSecretName, ClientSecret), "client auth", "linstor-client")}
	for _, p := range parts(c) {
		switch {
		case p.off || p.secret == "" || p.secret == out[0].GetName():
		case p.name == "linstor-controller":
			out = append(out, one(p.secret, "server auth", p.name, p.name+"."+s.Namespace, p.name+"."+s.Namespace+".svc"))
		default:
			out = append(out, one(p.secret, "client auth", p.name))
		}
	}
	return out
}
