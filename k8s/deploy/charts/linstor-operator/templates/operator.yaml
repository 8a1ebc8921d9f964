{{- /* package.sh copies the manifests of deploy/operator into files/, so that they have a single source. */}}
{{- /* The chart linstor includes this template itself, with its own values and without .Template. */}}
{{- if not (hasSuffix "linstor/charts/linstor-operator/templates" ((.Template).BasePath | default "")) }}
{{- $secrets := .Values.imagePullSecrets }}
{{- with .Values.imageCredentials }}
{{- if .username }}
{{- $secrets = append $secrets (dict "name" "drbdio-pull-secret") }}
{{- $host := .registry | default (splitList "/" $.Values.image.registry | first) | default "drbd.io" }}
{{- $login := dict "username" (toString .username) "password" (required "imageCredentials.password is missing; specify it together with the username" .password | toString) }}
apiVersion: v1
kind: Secret
metadata: {name: drbdio-pull-secret, namespace: {{ quote $.Release.Namespace }}}
type: kubernetes.io/dockerconfigjson
data:
  .dockerconfigjson: {{ dict "auths" (dict $host $login) | toJson | b64enc }}
{{- else if or .password .registry }}
{{- fail "imageCredentials.username is missing; specify it, or remove imageCredentials.password and imageCredentials.registry" }}
{{- end }}
{{- end }}
{{- range $path, $_ := .Files.Glob "files/*.yaml" }}
{{- range $.Files.Get $path | splitList "\n---\n" }}
{{- $object := fromYaml . }}
{{- if has $object.kind (list "Deployment" "ServiceAccount" "Role" "RoleBinding") }}
{{- $_ := set $object.metadata "namespace" $.Release.Namespace }}
{{- end }}
{{- range $object.subjects }}
{{- $_ := set . "namespace" $.Release.Namespace }}
{{- end }}
{{- if eq $object.kind "Deployment" }}
{{- $pod := $object.spec.template.spec }}
{{- $_ := set $object.spec "replicas" $.Values.replicaCount }}
{{- $_ := set $pod "imagePullSecrets" $secrets }}
{{- $_ := set $pod "nodeSelector" $.Values.nodeSelector }}
{{- $_ := set $pod "tolerations" (concat $pod.tolerations $.Values.tolerations) }}
{{- range $field, $value := dict "affinity" $.Values.affinity "securityContext" $.Values.podSecurityContext "priorityClassName" $.Values.priorityClassName }}
{{- if $value }}{{ $_ := set $pod $field $value }}{{ end }}
{{- end }}
{{- with $.Values.resources }}{{ $_ := set (first $pod.containers) "resources" . }}{{ end }}
{{- $_ := merge $object.spec.template.metadata.labels ($.Values.podLabels | default dict) }}
{{- with $.Values.podAnnotations }}{{ $_ := set $object.spec.template.metadata "annotations" . }}{{ end }}
{{- $image := printf "%s/holdfast-operator:%v" (trimSuffix "/" $.Values.image.registry) ($.Values.image.tag | default $.Chart.AppVersion) }}
{{- $_ := set (first $pod.containers) "image" (trimPrefix "/" $image) }}
{{- end }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
{{- end }}
