{{- /* Holdfast's scheduler takes Stork's place. package.sh copies its manifests from deploy/scheduler. */}}
{{- if .Values.stork.enabled }}
{{- $stork := .Values.stork }}
{{- $operator := index .Subcharts "linstor-operator" }}
{{- $config := .Files.Get "files/config.yaml" | fromYaml }}
{{- $_ := set $config "profiles" (append $config.profiles (dict "schedulerName" "stork")) }}
apiVersion: v1
kind: ConfigMap
metadata: {name: linstor-scheduler, namespace: {{ quote .Release.Namespace }}}
data:
  scheduler.yaml: {{ toYaml $config | quote }}
{{- range print (.Files.Get "files/rbac.yaml") "\n---\n" (.Files.Get "files/scheduler.yaml") | splitList "\n---\n" }}
{{- $object := fromYaml . }}
{{- if not (hasPrefix "Cluster" $object.kind) }}
{{- $_ := set $object.metadata "namespace" $.Release.Namespace }}
{{- end }}
{{- range $object.subjects }}
{{- $_ := set . "namespace" $.Release.Namespace }}
{{- end }}
{{- if eq $object.kind "Deployment" }}
{{- $pod := $object.spec.template.spec }}
{{- $extender := first $pod.containers }}
{{- $scheduler := last $pod.containers }}
{{- $image := $operator.Values.image }}
{{- $_ := set $extender "image" (printf "%s/holdfast-scheduler:%v" (trimSuffix "/" $image.registry) ($image.tag | default $operator.Chart.AppVersion) | trimPrefix "/") }}
{{- /* Vendors append to the version, as in v1.34.1-eks-1. */}}
{{- $_ := set $scheduler "image" (print ($stork.schedulerImage | default $scheduler.image) ":" (regexFind "^v[0-9.]+" $.Capabilities.KubeVersion.Version)) }}
{{- with $stork.storkResources }}{{ $_ := set $extender "resources" . }}{{ end }}
{{- with $stork.schedulerResources }}{{ $_ := set $scheduler "resources" . }}{{ end }}
{{- with $stork.podsecuritycontext }}{{ $_ := set $pod "securityContext" . }}{{ end }}
{{- with $.Values.priorityClassName }}{{ $_ := set $pod "priorityClassName" . }}{{ end }}
{{- $secrets := $operator.Values.imagePullSecrets }}
{{- with $.Values.drbdRepoCred }}{{ $secrets = append $secrets (dict "name" .) }}{{ end }}
{{- if $operator.Values.imageCredentials.username }}{{ $secrets = append $secrets (dict "name" "drbdio-pull-secret") }}{{ end }}
{{- $_ := set $pod "imagePullSecrets" $secrets }}
{{- $endpoint := $.Values.controllerEndpoint }}
{{- if include "linstor.hasHTTPS" $ }}
{{- $endpoint = "https://linstor-controller:3371" }}
{{- range $name, $file := dict "LS_ROOT_CA_FILE" "ca.crt" "LS_USER_CERTIFICATE_FILE" "tls.crt" "LS_USER_KEY_FILE" "tls.key" }}
{{- $_ := set $extender "env" (append $extender.env (dict "name" $name "value" (print "/etc/linstor-client/" $file))) }}
{{- end }}
{{- $_ := set $extender "volumeMounts" (append $extender.volumeMounts (dict "name" "client-tls" "mountPath" "/etc/linstor-client" "readOnly" true)) }}
{{- $_ := set $pod "volumes" (append $pod.volumes (dict "name" "client-tls" "secret" (dict "secretName" "linstor-client-tls"))) }}
{{- end }}
{{- range $extender.env }}
{{- if and $endpoint (eq .name "LS_CONTROLLERS") }}{{ $_ := set . "value" $endpoint }}{{ end }}
{{- end }}
{{- end }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
