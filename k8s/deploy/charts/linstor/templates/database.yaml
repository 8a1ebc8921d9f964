{{- /* The URL may contain a password, so it must not appear in the LinstorCluster or in the pod. */}}
{{- with include "linstor.databaseServer" . }}
apiVersion: v1
kind: Secret
metadata: {name: linstor-database-url, namespace: {{ quote $.Release.Namespace }}}
data: {url: {{ b64enc . | quote }}}
{{- end }}
