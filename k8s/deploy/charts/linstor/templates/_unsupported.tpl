{{- /* linstor.unsupported lists the values that match a rule of unsupported.yaml with the given kind, one per line. */}}
{{- define "linstor.unsupported" }}
{{- range $rule := .root.Files.Get "unsupported.yaml" | fromYamlArray }}
{{- if and (hasKey $rule $.kind) (not (and $rule.withoutStork $.root.Values.stork.enabled)) }}
{{- range $key := $rule.keys }}
{{- $value := $.root.Values }}
{{- range splitList "." $key }}
{{- $value = index ($value | default dict) . }}
{{- end }}
{{- $accepted := empty $value }}
{{- if and (hasKey $rule "accept") (not (kindIs "invalid" $value)) }}
{{- $accepted = has (toString $value) (toStrings $rule.accept) }}
{{- end }}
{{- if not $accepted }}
{{ $key }}: {{ get $rule $.kind }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* linstor.rejected lists all values that cannot work, so that they can be corrected at once. */}}
{{- define "linstor.rejected" }}
{{- include "linstor.unsupported" (dict "root" . "kind" "reject") }}
{{- if and .Values.controllerEndpoint .Values.operator.controller.enabled }}
controllerEndpoint: the cluster has its own controller; remove it, or set operator.controller.enabled to false
{{- end }}
{{- $controller := .Values.operator.controller }}
{{- $server := include "linstor.databaseServer" . }}
{{- if and $server (not (regexMatch "^(jdbc:(postgresql|mariadb|mysql)|etcd)://" $server)) }}
operator.controller.dbConnectionURL: this kind of database is not supported; use k8s, or a URL that starts with jdbc:postgresql://, jdbc:mariadb://, jdbc:mysql:// or etcd://
{{- end }}
{{- if and $controller.dbCertSecret (not $server) }}
operator.controller.dbCertSecret: it needs a database server; remove it, or set dbConnectionURL
{{- end }}
{{- if and $controller.dbUseClientCert (not $controller.dbCertSecret) }}
operator.controller.dbUseClientCert: it needs a certificate; remove it, or set dbCertSecret
{{- end }}
{{- if and $controller.enabled (ne (empty $controller.sslSecret) (empty .Values.operator.satelliteSet.sslSecret)) }}
operator.controller.sslSecret, operator.satelliteSet.sslSecret: the two sides could not connect; set both or neither
{{- end }}
{{- if and (not $controller.enabled) (or $server $controller.sslSecret (include "linstor.hasHTTPS" .)) }}
linstorHttpsMethod, operator.controller.dbConnectionURL, operator.controller.sslSecret: the chart cannot configure an external controller; remove them
{{- end }}
{{- if and .Values.csi.replicas (not (has (int .Values.csi.controllerReplicas) (list 1 (int .Values.csi.replicas)))) }}
csi.replicas: it contradicts csi.controllerReplicas; remove either
{{- end }}
{{- range $kind, $pools := .Values.operator.satelliteSet.storagePools }}
{{- range $pool := $pools }}
{{- if and $pool.raidLevel (not $pool.devicePaths) }}
operator.satelliteSet.storagePools.{{ $kind }}[{{ $pool.name }}].raidLevel: it applies only to a pool that is created from devicePaths; remove it
{{- end }}
{{- range list "vdo" "vdoLogicalSizeKib" "vdoSlabSizeKib" }}
{{- if get $pool . }}
operator.satelliteSet.storagePools.{{ $kind }}[{{ $pool.name }}].{{ . }}: the image has no VDO tools; create the pool on the nodes yourself, and remove this value and devicePaths
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
