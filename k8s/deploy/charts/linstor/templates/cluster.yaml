{{- $controller := .Values.operator.controller }}
{{- $satellites := .Values.operator.satelliteSet }}
{{- if or $controller.dbConnectionURL $controller.sslSecret $satellites.sslSecret .Values.linstorHttpsControllerSecret (ne (.Values.linstorHttpsMethod | default "manual") "manual") (ne ($satellites.automaticStorageType | default "None") "None") }}
{{- fail "dbConnectionURL, sslSecret, linstorHttps* and automaticStorageType are not converted; install the charts linstor-operator and linbit-sds, and set controller.podTemplate, internalTLS, apiTLS and storagePools there" }}
{{- end }}
{{- if and .Release.IsUpgrade (not (lookup "apps/v1" "Deployment" .Release.Namespace "piraeus-operator-controller-manager")) }}
{{- fail "this release belongs to LINSTOR, and an upgrade would remove its database; follow docs/howto/kubernetes-migration.md" }}
{{- end }}
apiVersion: piraeus.io/v1
kind: LinstorCluster
metadata: {name: {{ quote .Release.Name }}}
spec:
  {{- if not $controller.enabled }}
  externalController: {url: {{ required "controllerEndpoint is missing; specify it, or enable operator.controller" .Values.controllerEndpoint | quote }}}
  {{- end }}
  linstorPassphraseSecret: {{ quote $controller.luksSecret }}
  # Scripts find the controller's pod by this label.
  controller: {podTemplate: {metadata: {labels: {app.kubernetes.io/instance: "{{ .Release.Name }}-cs"}}}}
  csiController: {replicas: {{ .Values.csi.replicas | default .Values.csi.controllerReplicas }}}
  highAvailabilityController: {enabled: {{ .Values.haController.enabled }}}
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
{{- else if eq $kind "zfsPools" }}
{{- $_ := set $pool (ternary "zfsPool" "zfsThinPool" (not .thin)) (pick . "zPool") }}
{{- else }}
{{- fail (printf "operator.satelliteSet.storagePools.%s is unknown; use lvmPools, lvmThinPools or zfsPools" $kind) }}
{{- end }}
{{- with .devicePaths }}
{{- $_ := set $pool "source" (dict "hostDevices" .) }}
{{- end }}
{{- $pools = append $pools $pool }}
{{- end }}
{{- end }}
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata: {name: {{ quote .Release.Name }}}
spec:
  storagePools: {{ toJson $pools }}
  podTemplate:
    spec:
      initContainers:
      - name: drbd-module-loader
        {{- with $satellites.kernelModuleInjectionImage }}
        image: {{ quote . }}
        {{- end }}
        env:
        - {name: LB_HOW, value: {{ $satellites.kernelModuleInjectionMode | default "ShippedModules" | replace "None" "DepsOnly" | snakecase | quote }}}
