{{- /* linstor.set returns a map without its empty values, which would delete the defaults when used as a patch. */}}
{{- define "linstor.set" }}
{{- $out := dict }}
{{- range $key, $value := . }}
{{- if $value }}{{ $_ := set $out $key $value }}{{ end }}
{{- end }}
{{- toJson $out }}
{{- end }}

{{- /* linstor.pod returns the pod template for the values of a component, whose main container is .container. */}}
{{- define "linstor.pod" }}
{{- $v := .values }}
{{- $main := include "linstor.set" (dict "name" .container "resources" $v.resources "env" $v.additionalEnv "volumeMounts" .mounts) | fromJson }}
{{- $containers := concat (list $main) (.containers | default list) ($v.sidecars | default list) }}
{{- $volumes := concat (.volumes | default list) ($v.extraVolumes | default list) }}
{{- $spec := dict "containers" $containers "initContainers" .initContainers "volumes" $volumes "affinity" $v.affinity "priorityClassName" .root.Values.priorityClassName }}
{{- $metadata := dict "labels" (merge (dict) (.labels | default dict) ($v.customLabels | default dict)) "annotations" $v.customAnnotations }}
{{- include "linstor.set" (dict "metadata" (include "linstor.set" $metadata | fromJson) "spec" (include "linstor.set" $spec | fromJson)) }}
{{- end }}

{{- define "linstor.csiControllerPod" }}
{{- $csi := .Values.csi }}
{{- $sidecars := list }}
{{- range $name, $image := dict "csi-attacher" $csi.csiAttacherImage "csi-provisioner" $csi.csiProvisionerImage "csi-resizer" $csi.csiResizerImage }}
{{- if or $image $csi.resources }}
{{- $sidecars = append $sidecars (include "linstor.set" (dict "name" $name "image" $image "resources" $csi.resources) | fromJson) }}
{{- end }}
{{- end }}
{{- $values := merge (dict "affinity" $csi.controllerAffinity "sidecars" $csi.controllerSidecars "extraVolumes" $csi.controllerExtraVolumes) (pick $csi "resources" "customLabels" "customAnnotations") }}
{{- include "linstor.pod" (dict "root" . "container" "linstor-csi" "values" $values "containers" $sidecars) }}
{{- end }}

{{- define "linstor.csiNodePod" }}
{{- $csi := .Values.csi }}
{{- $values := merge (dict "affinity" $csi.nodeAffinity "sidecars" $csi.nodeSidecars "extraVolumes" $csi.nodeExtraVolumes) (pick $csi "resources" "customLabels" "customAnnotations") }}
{{- $pod := dict "root" . "container" "linstor-csi" "values" $values }}
{{- $dir := $csi.kubeletPath | default "/var/lib/kubelet" | clean }}
{{- if ne $dir "/var/lib/kubelet" }}
{{- $plugin := print $dir "/plugins/linstor.csi.linbit.com" }}
{{- /* The operator moves this argument to the driver, which registers itself. */}}
{{- $_ := set $pod "containers" (list (dict "name" "csi-node-driver-registrar" "args" (list (print "--kubelet-registration-path=" $plugin "/csi.sock")))) }}
{{- $_ := set $pod "mounts" (list (dict "name" "publish-dir" "mountPath" "/var/lib/kubelet" "$patch" "delete") (dict "name" "publish-dir" "mountPath" $dir "mountPropagation" "Bidirectional")) }}
{{- $volumes := list }}
{{- range $name, $path := dict "publish-dir" $dir "plugin-dir" $plugin "registration-dir" (print $dir "/plugins_registry") }}
{{- $volumes = append $volumes (dict "name" $name "hostPath" (dict "path" $path)) }}
{{- end }}
{{- $_ := set $pod "volumes" $volumes }}
{{- end }}
{{- include "linstor.pod" $pod }}
{{- end }}

{{- define "linstor.satellitePod" }}
{{- $v := .Values.operator.satelliteSet }}
{{- $mounts := $v.kernelModuleInjectionExtraVolumeMounts | default list }}
{{- $volumes := list }}
{{- $sources := $v.kernelModuleInjectionAdditionalSourceDirectory | default "/usr/src" }}
{{- if eq $sources "none" }}
{{- $volumes = list (dict "name" "usr-src" "emptyDir" (dict "medium" "Memory")) }}
{{- else if ne $sources "/usr/src" }}
{{- $volumes = list (dict "name" "kernel-sources" "hostPath" (dict "path" $sources)) }}
{{- $mounts = append $mounts (dict "name" "kernel-sources" "mountPath" $sources "readOnly" true) }}
{{- end }}
{{- $how := $v.kernelModuleInjectionMode | default "ShippedModules" | replace "None" "DepsOnly" | snakecase }}
{{- $loader := dict "name" "drbd-module-loader" "image" $v.kernelModuleInjectionImage "env" (list (dict "name" "LB_HOW" "value" $how)) "resources" $v.kernelModuleInjectionResources "volumeMounts" $mounts }}
{{- include "linstor.pod" (dict "root" . "container" "linstor-satellite" "values" (omit $v "affinity") "volumes" $volumes "initContainers" (list (include "linstor.set" $loader | fromJson))) }}
{{- end }}

{{- /* linstor.tolerate returns a patch that adds tolerations. A pod template would replace the default tolerations. */}}
{{- define "linstor.tolerate" }}
{{- if .tolerations }}
{{- $operations := list }}
{{- range .tolerations }}
{{- $operations = append $operations (dict "op" "add" "path" "/spec/template/spec/tolerations/-" "value" .) }}
{{- end }}
  - {{ dict "target" (pick . "kind" "name") "patch" (toJson $operations) | toJson }}
{{- end }}
{{- end }}

{{- /* linstor.databaseServer returns the URL of the database, or nothing if it is stored in Kubernetes objects. */}}
{{- define "linstor.databaseServer" }}
{{- with .Values.operator.controller.dbConnectionURL }}{{ if ne . "k8s" }}{{ . }}{{ end }}{{ end }}
{{- end }}

{{- define "linstor.hasHTTPS" }}
{{- if has .Values.linstorHttpsMethod (list "helm" "cert-manager") }}true{{ end }}
{{- end }}

{{- define "linstor.controllerPod" }}
{{- $v := deepCopy .Values.operator.controller }}
{{- /* Scripts find the controller's pod by this label. */}}
{{- $pod := dict "root" . "container" "linstor-controller" "values" $v "labels" (dict "app.kubernetes.io/instance" (print .Release.Name "-cs")) }}
{{- $env := list }}
{{- if include "linstor.databaseServer" . }}
{{- /* The empty value replaces the default, which cannot stand beside valueFrom. */}}
{{- $env = list (dict "name" "HOLDFAST_DB_CONNECTION_URL" "value" "" "valueFrom" (dict "secretKeyRef" (dict "name" "linstor-database-url" "key" "url"))) }}
{{- /* An upgrade may have changed the secret, and a checksum would expose the password to guessing. */}}
{{- $_ := set $v "customAnnotations" (merge (dict "holdfast.storage/release-revision" (toString .Release.Revision)) ($v.customAnnotations | default dict)) }}
{{- end }}
{{- with $v.dbCertSecret }}
{{- $_ := set $pod "volumes" (list (dict "name" "database-tls" "secret" (dict "secretName" .))) }}
{{- $_ := set $pod "mounts" (list (dict "name" "database-tls" "mountPath" "/etc/linstor-database" "readOnly" true)) }}
{{- $files := dict "CA_CERTIFICATE" "ca.pem" }}
{{- if $v.dbUseClientCert }}{{ $_ := merge $files (dict "CLIENT_CERTIFICATE" "client.cert" "CLIENT_KEY_PKCS8_PEM" "client.key") }}{{ end }}
{{- range $name, $file := $files }}
{{- $env = append $env (dict "name" (print "HOLDFAST_DB_" $name) "value" (print "/etc/linstor-database/" $file)) }}
{{- end }}
{{- end }}
{{- $_ := set $v "additionalEnv" (concat $env ($v.additionalEnv | default list)) }}
{{- include "linstor.pod" $pod }}
{{- end }}
