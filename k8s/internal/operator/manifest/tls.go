package manifest

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// ClientSecret is the default name of the secret with the operator's client certificate, which the HA agents
// also use.
const ClientSecret = "linstor-client-tls"

const (
	serverTLSDir = "/etc/linstor/ssl"
	// clientTLSDir is outside /etc/linstor, because components mount their token there read-only.
	clientTLSDir = "/etc/linstor-tls"
	cliTLSDir    = "/etc/linstor/client"
)

// apiTLSPod returns the pod settings with the certificates for HTTPS to the storage controller. The
// controller gets two certificates: its server certificate, and a client certificate for commands that users
// run in its container.
func (p component) apiTLSPod(c *v1.LinstorClusterSpec) podSpec {
	if p.name != "linstor-controller" {
		env := []corev1.EnvVar{{
			Name:  "LS_ROOT_CA_FILE",
			Value: clientTLSDir + "/ca.crt",
		}, {Name: "LS_USER_CERTIFICATE_FILE", Value: clientTLSDir + "/tls.crt"},
			{Name: "LS_USER_KEY_FILE", Value: clientTLSDir + "/tls.key"}}
		if c.ExternalController == nil {
			env = append(env, corev1.EnvVar{Name: "LS_CONTROLLERS", Value: "https://linstor-controller:3371"})
		}
		return podSpec{
			Volumes: []corev1.Volume{certificateVolume("client-tls", p.tlsSecret, c.APITLS.CAReference)},
			Containers: []container{{
				Name:         p.container,
				Env:          env,
				VolumeMounts: []corev1.VolumeMount{{Name: "client-tls", MountPath: clientTLSDir, ReadOnly: true}},
			}},
		}
	}
	return podSpec{
		Volumes: []corev1.Volume{certificateVolume("api-tls", p.tlsSecret, c.APITLS.CAReference),
			certificateVolume("client-tls", cmp.Or(c.APITLS.ClientSecretName, ClientSecret), c.APITLS.CAReference),
			{
				Name: "client-config",
				VolumeSource: corev1.VolumeSource{
					ConfigMap: &corev1.ConfigMapVolumeSource{
						LocalObjectReference: corev1.LocalObjectReference{Name: "linstor-client-config"},
					},
				},
			}},
		Containers: []container{{
			Name: p.container,
			Env: []corev1.EnvVar{{
				Name:  "HOLDFAST_HTTPS_ENABLED",
				Value: "true",
			}, {Name: "HOLDFAST_HTTPS_CERTIFICATE", Value: serverTLSDir + "/tls.crt"},
				{
					Name:  "HOLDFAST_HTTPS_KEY",
					Value: serverTLSDir + "/tls.key",
				}, {Name: "HOLDFAST_HTTPS_CA", Value: serverTLSDir + "/ca.crt"},
				// Every node has a client certificate, so a certificate grants only read access. Changes
				// require a token.
				{Name: "HOLDFAST_ACCESS_ROLES", Value: "*=reader"}},
			VolumeMounts: []corev1.VolumeMount{{
				Name:      "api-tls",
				MountPath: serverTLSDir,
				ReadOnly:  true,
			}, {Name: "client-tls", MountPath: cliTLSDir, ReadOnly: true},
				{Name: "client-config", MountPath: "/etc/linstor/linstor-client.d", ReadOnly: true}},
		}},
	}
}

// linkTLSDir holds the user-provided certificates for the connections between controller and satellites.
const linkTLSDir = "/etc/linstor-link"

// HasUserCertificates reports whether the connections between controller and satellites use user-provided
// certificates. Those connections always use Holdfast's built-in TLS. With user certificates, it runs inside
// a second, outer TLS session.
func HasUserCertificates(t *v1.InternalTLS) bool {
	if t == nil {
		return false
	}
	return t.SecretName != "" || t.CertManager != nil || t.CAReference != nil
}

// linkTLSPod returns the pod settings that add the internal TLS certificates to a container. section is the
// configuration section that prefixes the environment variables.
func linkTLSPod(name, section, secret string, t *v1.InternalTLS) podSpec {
	return podSpec{
		Volumes: []corev1.Volume{certificateVolume("link-tls", cmp.Or(t.SecretName, secret), t.CAReference)},
		Containers: []container{{
			Name:         name,
			VolumeMounts: []corev1.VolumeMount{{Name: "link-tls", MountPath: linkTLSDir, ReadOnly: true}},
			Env: []corev1.EnvVar{{
				Name:  "HOLDFAST_" + section + "_CERTIFICATE",
				Value: linkTLSDir + "/tls.crt",
			}, {Name: "HOLDFAST_" + section + "_KEY", Value: linkTLSDir + "/tls.key"},
				{Name: "HOLDFAST_" + section + "_CA", Value: linkTLSDir + "/ca.crt"}},
		}},
	}
}

// certificateVolume returns a volume with ca.crt, tls.crt and tls.key. The CA certificate may come from a
// different object than the key pair.
func certificateVolume(name, secret string, ca *v1.CAReference) corev1.Volume {
	secretRef := corev1.LocalObjectReference{Name: secret}
	pair := []corev1.KeyToPath{{Key: "tls.crt", Path: "tls.crt"}, {Key: "tls.key", Path: "tls.key"}}
	caSource := corev1.VolumeProjection{Secret: &corev1.SecretProjection{
		LocalObjectReference: secretRef,
		Items:                []corev1.KeyToPath{{Key: "ca.crt", Path: "ca.crt"}},
	}}
	if ca != nil {
		caRef, items := corev1.LocalObjectReference{Name: ca.Name}, []corev1.KeyToPath{{
			Key:  cmp.Or(ca.Key, "ca.crt"),
			Path: "ca.crt",
		}}
		caSource = corev1.VolumeProjection{Secret: &corev1.SecretProjection{
			LocalObjectReference: caRef,
			Items:                items,
			Optional:             ca.Optional,
		}}
		if ca.Kind == "ConfigMap" {
			caSource = corev1.VolumeProjection{ConfigMap: &corev1.ConfigMapProjection{
				LocalObjectReference: caRef,
				Items:                items,
				Optional:             ca.Optional,
			}}
		}
	}
	return corev1.Volume{
		Name: name,
		VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{
			DefaultMode: new(int32(0o440)),
			Sources: []corev1.VolumeProjection{{Secret: &corev1.SecretProjection{
				LocalObjectReference: secretRef,
				Items:                pair,
			}}, caSource},
		}},
	}
}

// certificateRequest returns a cert-manager Certificate.
func certificateRequest(
	s Settings, certManager *v1.CertManager, secret string, usages []any, names ...any,
) *unstructured.Unstructured {
	issuer := map[string]any{
		"name":  certManager.Name,
		"kind":  cmp.Or(certManager.Kind, "Issuer"),
		"group": cmp.Or(certManager.Group, "cert-manager.io"),
	}
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "cert-manager.io/v1",
		"kind":       "Certificate",
		"metadata": map[string]any{
			"name":      secret,
			"namespace": s.Namespace,
			"labels": map[string]any{"app.kubernetes.io/name": "piraeus-datastore",
				"app.kubernetes.io/instance": s.Instance, "app.kubernetes.io/managed-by": "piraeus-operator"},
		},
		"spec": map[string]any{
			"secretName": secret,
			"issuerRef":  issuer,
			"dnsNames":   names,
			"usages":     append([]any{"digital signature", "key encipherment"}, usages...),
			"privateKey": map[string]any{"algorithm": "ECDSA", "rotationPolicy": "Always"},
		},
	}}
}

// apiCertificateRequests returns the cert-manager Certificates for all secrets of the API.
func apiCertificateRequests(s Settings, c *v1.LinstorClusterSpec) []*unstructured.Unstructured {
	if c.APITLS == nil || c.APITLS.CertManager == nil {
		return nil
	}
	newRequest := func(secret, usage string, names ...any) *unstructured.Unstructured {
		return certificateRequest(s, c.APITLS.CertManager, secret, []any{usage}, names...)
	}
	out := []*unstructured.Unstructured{
		newRequest(cmp.Or(c.APITLS.ClientSecretName, ClientSecret), "client auth", "linstor-client"),
	}
	for _, p := range components(c) {
		switch {
		case p.disabled || p.tlsSecret == "" || p.tlsSecret == out[0].GetName(): // needs no certificate of its own
		case p.name == "linstor-controller":
			out = append(out, newRequest(p.tlsSecret, "server auth", p.name, p.name+"."+s.Namespace,
				p.name+"."+s.Namespace+".svc"))
		default:
			out = append(out, newRequest(p.tlsSecret, "client auth", p.name))
		}
	}
	return out
}
