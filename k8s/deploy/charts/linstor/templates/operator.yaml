{{- /* Helm cannot compute the values of a subchart, so this chart renders the operator's template itself. */}}
{{- with index .Subcharts "linstor-operator" }}
{{- $v := $.Values.operator }}
{{- $converted := dict "replicaCount" $v.replicas "affinity" $v.affinity "tolerations" $v.tolerations "resources" $v.resources "podLabels" $v.customLabels "podAnnotations" $v.customAnnotations "podSecurityContext" $v.podsecuritycontext "priorityClassName" $.Values.priorityClassName }}
{{- $values := mergeOverwrite (toJson .Values | fromJson) (include "linstor.set" $converted | fromJson) }}
{{- with $.Values.drbdRepoCred }}
{{- $_ := set $values "imagePullSecrets" (append $values.imagePullSecrets (dict "name" .)) }}
{{- end }}
{{- include (print (dir $.Template.BasePath) "/charts/linstor-operator/templates/operator.yaml") (dict "Values" $values "Files" .Files "Chart" .Chart "Release" $.Release) }}
{{- end }}
