# Values that Holdfast cannot apply. A value is fine if it is absent or listed in "accept", which defaults to the
# empty values. Otherwise it is rejected with "reject", or reported with "note" if its purpose is met anyway.
# A rule with "withoutStork" applies only if stork.enabled is false.
- keys: [etcd.enabled, etcd.replicas, etcd.persistentVolume, etcd.resources, etcd.image, operator.etcd.enabled]
  note: no etcd is installed, because the database is stored in Kubernetes objects or at dbConnectionURL
- keys: [haController.replicas]
  note: the HA agent runs on every storage node
- keys: [linstorSslMethod]
  accept: ["", manual]
  note: the connections to the satellites always use TLS, with the cluster's own certificates
- keys: [IHaveBackedUpAllMyLinstorResources]
  note: upgrades need no confirmation
- keys: [operator.args.createMonitoring]
  note: for a ServiceMonitor, run 'kubectl apply -k k8s/deploy/monitoring'
- keys: [stork.schedulerImage, stork.storkResources, stork.schedulerResources, stork.podsecuritycontext]
  withoutStork: true
  note: stork.enabled is false
- keys: [stork.storkImage]
  note: Holdfast's scheduler takes the place of Stork
- keys: [stork.schedulerTag]
  note: kube-scheduler has the version of the cluster
- keys: [stork.replicas]
  note: one scheduler runs, and moves 30 seconds after its node is reported as failed
- keys: [operator.image, operator.controller.controllerImage, operator.satelliteSet.satelliteImage, csi.pluginImage,
    haController.image]
  reject: all components use the images of the operator's release; remove it, and set linstor-operator.image.registry and linstor-operator.image.tag
- keys: [csi.csiLivenessProbeImage, csi.csiNodeDriverRegistrarImage]
  reject: the driver does not use this sidecar; remove it
- keys: [operator.satelliteSet.monitoringImage]
  accept: []
  reject: the satellite itself always exports the metrics; remove it
- keys: [operator.satelliteSet.enabled]
  accept: [true]
  reject: the operator always runs the satellites; remove it, or install only the CSI driver as in docs/howto/kubernetes-manifests.md
- keys: [csi.enableTopology]
  accept: [true]
  reject: without topology, pods would be scheduled where their volumes cannot be used; remove it, and set allowRemoteVolumeAccess in the storage class
- keys: [operator.args.createBackups]
  accept: [true]
  reject: the controller backs up its database itself; remove it
- keys: [psp.privilegedRole, psp.unprivilegedRole]
  reject: Kubernetes no longer has pod security policies; remove it, and label the namespace pod-security.kubernetes.io/enforce=privileged
- keys: [operator.sidecars, operator.extraVolumes]
  reject: the chart does not add to the operator's pod; remove it, or patch k8s/deploy/operator with kustomize
- keys: [operator.satelliteSet.automaticStorageType]
  accept: ["", None]
  reject: Holdfast formats only the devices that you name; list them in devicePaths of operator.satelliteSet.storagePools
- keys: [operator.satelliteSet.affinity.podAffinity, operator.satelliteSet.affinity.podAntiAffinity,
    operator.satelliteSet.affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution]
  reject: every selected node runs a satellite; select the nodes with nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution
- keys: [linstorHttpsMethod]
  accept: ["", manual, helm, cert-manager]
  reject: the method is unknown; use helm or cert-manager
- keys: [linstorHttpsControllerSecret, linstorHttpsClientSecret]
  reject: the API needs a certificate for the Service linstor-controller, not for RELEASE-cs; set linstorHttpsMethod to helm or cert-manager instead, or use the charts linstor-operator and linbit-sds, and set linstorCluster.apiTLS
- keys: [global.imagePullPolicy]
  accept: ["", IfNotPresent]
  reject: &patch this chart cannot change it; remove it, or use the charts linstor-operator and linbit-sds, and patch the pods there
- keys: [global.setSecurityContext]
  accept: [true]
  reject: *patch
- keys: [csi.csiAttacherWorkerThreads, csi.csiProvisionerWorkerThreads, csi.csiSnapshotterWorkerThreads,
    csi.csiResizerWorkerThreads]
  accept: [10]
  reject: *patch
- keys: [csi.csiSnapshotterImage, operator.controller.httpBindAddress, operator.controller.httpsBindAddress,
    operator.satelliteSet.monitoringBindAddress, operator.satelliteSet.mountDrbdResourceDirectoriesFromHost]
  reject: *patch
