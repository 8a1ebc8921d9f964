apiVersion: piraeus.io/v1
kind: LinstorCluster
metadata: {name: {{ quote .Release.Name }}}
spec: {{ toJson .Values.linstorCluster }}
{{- range $kind, $all := dict "LinstorSatelliteConfiguration" .Values.linstorSatelliteConfigurations "LinstorNodeConnection" .Values.linstorNodeConnections }}
{{- range $all }}
---
apiVersion: piraeus.io/v1
kind: {{ $kind }}
metadata: {name: {{ required (printf "a %s has no name; every entry needs a name" $kind) .name | quote }}}
spec: {{ omit . "name" | toJson }}
{{- end }}
{{- end }}
{{- range .Values.storageClasses }}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ required "an entry of storageClasses has no name; every entry needs a name" .name | quote }}
  annotations: {{ .annotations | default dict | toJson }}
{{ omit . "name" "annotations" | mergeOverwrite (dict "provisioner" "linstor.csi.linbit.com" "allowVolumeExpansion" true "volumeBindingMode" "WaitForFirstConsumer") | toYaml }}
{{- end }}
