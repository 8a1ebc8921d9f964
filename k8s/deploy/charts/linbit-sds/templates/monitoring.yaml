{{- /* package.sh puts the manifests of deploy/monitoring into files/. */}}
{{- if .Values.monitoring.enabled }}
{{- $tls := .Values.linstorCluster.apiTLS }}
{{- $file := ternary "files/monitoring-with-api-tls.yaml" "files/monitoring.yaml" (kindIs "map" $tls) }}
{{ .Files.Get $file | replace "piraeus-datastore" .Release.Namespace | replace "linstor-client-tls" (($tls).clientSecretName | default "linstor-client-tls") }}
{{- end }}
