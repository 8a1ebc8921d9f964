{{- $controller := .Values.operator.controller }}
{{- $satellites := .Values.operator.satelliteSet }}
{{- $csi := .Values.csi }}
{{- with include "linstor.rejected" . }}
{{- fail (print "these values cannot be used:" .) }}
{{- end }}
{{- if and .Release.IsUpgrade (not (lookup "apps/v1" "Deployment" .Release.Namespace "piraeus-operator-controller-manager")) }}
{{- fail "this release belongs to LINSTOR, and an upgrade would remove its database; follow docs/howto/kubernetes-migration.md" }}
{{- end }}
apiVersion: piraeus.io/v1
kind: LinstorCluster
metadata:
  name: {{ quote .Release.Name }}
  {{- with include "linstor.unsupported" (dict "root" . "kind" "note") }}
  annotations: {holdfast.storage/values-without-effect: {{ trim . | quote }}}
  {{- end }}
spec:
  {{- if not $controller.enabled }}
  externalController: {url: {{ required "controllerEndpoint is missing; specify it, or enable operator.controller" .Values.controllerEndpoint | quote }}}
  {{- else }}
  controller:
    {{- with $controller.replicas }}
    replicas: {{ . }}
    {{- end }}
    podTemplate: {{ include "linstor.controllerPod" . }}
  {{- end }}
  {{- with $controller.sslSecret }}
  internalTLS: {secretName: {{ quote . }}}
  {{- end }}
  {{- if eq .Values.linstorHttpsMethod "cert-manager" }}
  apiTLS: {certManager: {kind: Issuer, name: linstor-api-ca}}
  {{- else if eq .Values.linstorHttpsMethod "helm" }}
  apiTLS:
    csiControllerSecretName: linstor-client-tls
    csiNodeSecretName: linstor-client-tls
    affinityControllerSecretName: linstor-client-tls
  {{- end }}
  linstorPassphraseSecret: {{ quote $controller.luksSecret }}
  {{- with (($satellites.affinity).nodeAffinity).requiredDuringSchedulingIgnoredDuringExecution }}
  nodeAffinity: {{ toJson . }}
  {{- end }}
  tolerations: {{ $satellites.tolerations | default list | toJson }}
  csiController:
    enabled: {{ $csi.enabled }}
    replicas: {{ $csi.replicas | default $csi.controllerReplicas }}
    podTemplate: {{ include "linstor.csiControllerPod" . }}
  csiNode:
    enabled: {{ $csi.enabled }}
    podTemplate: {{ include "linstor.csiNodePod" . }}
  nfsServer: {enabled: {{ $csi.enabled }}}
  highAvailabilityController:
    enabled: {{ .Values.haController.enabled }}
    podTemplate: {{ include "linstor.pod" (dict "root" . "container" "ha-controller" "values" .Values.haController) }}
  {{- with .Values.priorityClassName }}
  affinityController: {podTemplate: {spec: {priorityClassName: {{ quote . }}}}}
  {{- end }}
  {{- $patches := include "linstor.tolerate" (dict "kind" "Deployment" "name" "linstor-controller" "tolerations" $controller.tolerations) }}
  {{- $patches = include "linstor.tolerate" (dict "kind" "Deployment" "name" "linstor-csi-controller" "tolerations" $csi.controllerTolerations) | print $patches }}
  {{- $patches = include "linstor.tolerate" (dict "kind" "DaemonSet" "name" "linstor-csi-node" "tolerations" $csi.nodeTolerations) | print $patches }}
  {{- $patches = include "linstor.tolerate" (dict "kind" "DaemonSet" "name" "ha-controller" "tolerations" .Values.haController.tolerations) | print $patches }}
  patches: {{ $patches | default "[]" }}
  {{- with $controller.additionalProperties }}
  properties:
  {{- range $name, $value := . }}
  - {name: {{ quote $name }}, value: {{ quote $value }}}
  {{- end }}
  {{- end }}
---
{{- $pools := list }}
{{- range $kind, $all := $satellites.storagePools }}
{{- range $all }}
{{- $pool := dict "name" .name }}
{{- if eq $kind "lvmPools" }}
{{- $_ := set $pool "lvmPool" (pick . "volumeGroup") }}
{{- else if eq $kind "lvmThinPools" }}
{{- $_ := set $pool "lvmThinPool" (merge (pick . "volumeGroup") (dict "thinPool" .thinVolume)) }}
{{- else }}
{{- $_ := set $pool (ternary "zfsPool" "zfsThinPool" (not .thin)) (pick . "zPool") }}
{{- end }}
{{- if .devicePaths }}
{{- $_ := set $pool "source" (dict "hostDevices" .devicePaths) }}
{{- with .raidLevel }}
{{- $_ := set $pool.source "raidLevel" (upper .) }}
{{- end }}
{{- end }}
{{- $pools = append $pools $pool }}
{{- end }}
{{- end }}
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata: {name: {{ quote .Release.Name }}}
spec:
  storagePools: {{ toJson $pools }}
  {{- with $satellites.sslSecret }}
  internalTLS: {secretName: {{ quote . }}}
  {{- end }}
  podTemplate: {{ include "linstor.satellitePod" . }}
