{{- /* The certificates of the API, for linstorHttpsMethod. */}}
{{- $ns := .Release.Namespace }}
{{- if eq .Values.linstorHttpsMethod "cert-manager" }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: linstor-api-bootstrap, namespace: {{ quote $ns }}}
spec: {selfSigned: {}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: linstor-api-ca, namespace: {{ quote $ns }}}
spec:
  commonName: linstor-api-ca
  secretName: linstor-api-ca
  isCA: true
  duration: 87600h
  issuerRef: {kind: Issuer, name: linstor-api-bootstrap}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: linstor-api-ca, namespace: {{ quote $ns }}}
spec: {ca: {secretName: linstor-api-ca}}
{{- else if eq .Values.linstorHttpsMethod "helm" }}
{{- /* An upgrade keeps the certificates, unless one is missing: the CA's key is not stored. */}}
{{- $data := dict }}
{{- range list "linstor-api-tls" "linstor-client-tls" }}
{{- $_ := set $data . (lookup "v1" "Secret" $ns .).data }}
{{- end }}
{{- if lt (values $data | compact | len) 2 }}
{{- $ca := genCA "linstor-api-ca" 3650 }}
{{- $hosts := list "linstor-controller" (print "linstor-controller." $ns) (print "linstor-controller." $ns ".svc") }}
{{- range $name, $names := dict "linstor-api-tls" $hosts "linstor-client-tls" (list "linstor-client") }}
{{- $cert := genSignedCert (first $names) nil $names 3650 $ca }}
{{- $_ := set $data $name (dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $cert.Cert) "tls.key" (b64enc $cert.Key)) }}
{{- end }}
{{- end }}
{{- range $name, $keys := $data }}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}, namespace: {{ quote $ns }}}
type: kubernetes.io/tls
data: {{ toJson $keys }}
{{- end }}
{{- end }}
