---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.22.0
  name: linstorclusters.piraeus.io
spec:
  group: piraeus.io
  names:
    kind: LinstorCluster
    listKind: LinstorClusterList
    plural: linstorclusters
    singular: linstorcluster
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - description: Whether the controller is reachable
      jsonPath: .status.conditions[?(@.type=='Available')].status
      name: Available
      type: string
    - description: Whether the cluster settings are applied to the controller
      jsonPath: .status.conditions[?(@.type=='Configured')].status
      name: Configured
      type: string
    - jsonPath: .status.version
      name: Version
      priority: 10
      type: string
    - jsonPath: .status.satellites
      name: Satellites
      type: string
    - jsonPath: .status.capacity
      name: Used Capacity
      type: string
    - jsonPath: .status.numberOfVolumes
      name: Volumes
      type: integer
    - jsonPath: .status.numberOfSnapshots
      name: Snapshots
      priority: 10
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1
    schema:
      openAPIV3Schema:
        description: 'LinstorCluster describes a storage cluster: its controller,
          its satellites and the CSI driver.'
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: Spec is the desired state of the cluster.
            properties:
              affinityController:
                description: |-
                  AffinityController configures the component that updates the node affinity of persistent volumes when
                  their replicas move.
                properties:
                  enabled:
                    default: true
                    description: Enabled determines whether the component is deployed.
                    type: boolean
                  podTemplate:
                    description: PodTemplate is merged into the default pod template
                      of the component.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    description: Replicas is the number of pods, for components that
                      do not run on every node.
                    format: int32
                    minimum: 0
                    type: integer
                type: object
              apiTLS:
                description: APITLS secures the API with TLS certificates.
                nullable: true
                properties:
                  affinityControllerSecretName:
                    description: AffinityControllerSecretName names the secret with
                      the client certificate of the affinity controller.
                    type: string
                  apiSecretName:
                    description: APISecretName names the secret with the server certificate.
                    type: string
                  caReference:
                    description: CAReference names the certificate authority that
                      signs the server and client certificates.
                    properties:
                      key:
                        default: ca.crt
                        description: Key is the key under which the object stores
                          the certificate.
                        type: string
                      kind:
                        default: Secret
                        description: Kind is the kind of the object.
                        enum:
                        - ConfigMap
                        - Secret
                        type: string
                      name:
                        description: Name is the name of the object.
                        minLength: 1
                        type: string
                      optional:
                        description: Optional allows the object to be missing.
                        type: boolean
                    required:
                    - name
                    type: object
                  certManager:
                    description: CertManager names the cert-manager issuer that creates
                      the certificates.
                    properties:
                      group:
                        description: Group is the API group of the issuer.
                        type: string
                      kind:
                        description: Kind is Issuer or ClusterIssuer.
                        type: string
                      name:
                        description: Name is the name of the issuer.
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  clientSecretName:
                    description: ClientSecretName names the secret with the client
                      certificate of the operator.
                    type: string
                  csiControllerSecretName:
                    description: CSIControllerSecretName names the secret with the
                      client certificate of the CSI controller.
                    type: string
                  csiNodeSecretName:
                    description: CSINodeSecretName names the secret with the client
                      certificate of the CSI node plugin.
                    type: string
                  nfsServerSecretName:
                    description: NFSServerSecretName names the secret with the client
                      certificate of the NFS servers.
                    type: string
                type: object
              controller:
                description: Controller configures the storage controller.
                properties:
                  enabled:
                    default: true
                    description: Enabled determines whether the component is deployed.
                    type: boolean
                  podTemplate:
                    description: PodTemplate is merged into the default pod template
                      of the component.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    description: Replicas is the number of pods, for components that
                      do not run on every node.
                    format: int32
                    minimum: 0
                    type: integer
                type: object
              csiController:
                description: CSIController configures the CSI controller, which creates
                  and attaches volumes.
                properties:
                  enabled:
                    default: true
                    description: Enabled determines whether the component is deployed.
                    type: boolean
                  podTemplate:
                    description: PodTemplate is merged into the default pod template
                      of the component.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    description: Replicas is the number of pods, for components that
                      do not run on every node.
                    format: int32
                    minimum: 0
                    type: integer
                type: object
              csiNode:
                description: CSINode configures the CSI node plugin, which mounts
                  volumes on every node.
                properties:
                  enabled:
                    default: true
                    description: Enabled determines whether the component is deployed.
                    type: boolean
                  podTemplate:
                    description: PodTemplate is merged into the default pod template
                      of the component.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    description: Replicas is the number of pods, for components that
                      do not run on every node.
                    format: int32
                    minimum: 0
                    type: integer
                type: object
              externalController:
                description: ExternalController selects an existing controller instead
                  of deploying a controller in the cluster.
                properties:
                  url:
                    description: URL is the address of the controller. Separate several
                      URLs with commas.
                    minLength: 3
                    type: string
                required:
                - url
                type: object
              highAvailabilityController:
                description: |-
                  HighAvailabilityController configures the component that evicts pods from nodes that have lost their
                  storage.
                properties:
                  enabled:
                    default: true
                    description: Enabled determines whether the component is deployed.
                    type: boolean
                  podTemplate:
                    description: PodTemplate is merged into the default pod template
                      of the component.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    description: Replicas is the number of pods, for components that
                      do not run on every node.
                    format: int32
                    minimum: 0
                    type: integer
                type: object
              internalTLS:
                description: InternalTLS secures the connections to the satellites
                  with user-provided certificates.
                nullable: true
                properties:
                  caReference:
                    description: CAReference names the certificate authority that
                      signs the peer's certificate.
                    properties:
                      key:
                        default: ca.crt
                        description: Key is the key under which the object stores
                          the certificate.
                        type: string
                      kind:
                        default: Secret
                        description: Kind is the kind of the object.
                        enum:
                        - ConfigMap
                        - Secret
                        type: string
                      name:
                        description: Name is the name of the object.
                        minLength: 1
                        type: string
                      optional:
                        description: Optional allows the object to be missing.
                        type: boolean
                    required:
                    - name
                    type: object
                  certManager:
                    description: CertManager names the cert-manager issuer that creates
                      the certificate.
                    properties:
                      group:
                        description: Group is the API group of the issuer.
                        type: string
                      kind:
                        description: Kind is Issuer or ClusterIssuer.
                        type: string
                      name:
                        description: Name is the name of the issuer.
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  secretName:
                    description: SecretName names the secret with the certificate.
                    type: string
                  tlsHandshakeDaemon:
                    description: |-
                      TLSHandshakeDaemon runs tlshd on each node, which DrbdOptions/Net/tls needs. It uses the user-provided
                      certificates if there are any, and the cluster's otherwise.
                    type: boolean
                type: object
              linstorPassphraseSecret:
                description: |-
                  LinstorPassphraseSecret names a secret with the key MASTER_PASSPHRASE. The passphrase protects the keys
                  of encrypted volumes.
                type: string
              maxConcurrentEvacuations:
                description: MaxConcurrentEvacuations limits how many nodes are evacuated
                  at the same time. 0 means no limit.
                format: int32
                minimum: 0
                type: integer
              nfsServer:
                description: NFSServer configures the NFS servers that export a volume
                  to several nodes.
                properties:
                  enabled:
                    default: true
                    description: Enabled determines whether the component is deployed.
                    type: boolean
                  podTemplate:
                    description: PodTemplate is merged into the default pod template
                      of the component.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  replicas:
                    description: Replicas is the number of pods, for components that
                      do not run on every node.
                    format: int32
                    minimum: 0
                    type: integer
                type: object
              nodeAffinity:
                description: NodeAffinity further restricts the nodes that nodeSelector
                  selects.
                properties:
                  nodeSelectorTerms:
                    description: Required. A list of node selector terms. The terms
                      are ORed.
                    items:
                      description: |-
                        A null or empty node selector term matches no objects. The requirements of
                        them are ANDed.
                        The TopologySelectorTerm type implements a subset of the NodeSelectorTerm.
                      properties:
                        matchExpressions:
                          description: A list of node selector requirements by node's
                            labels.
                          items:
                            description: |-
                              A node selector requirement is a selector that contains values, a key, and an operator
                              that relates the key and values.
                            properties:
                              key:
                                description: The label key that the selector applies
                                  to.
                                type: string
                              operator:
                                description: |-
                                  Represents a key's relationship to a set of values.
                                  Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                type: string
                              values:
                                description: |-
                                  An array of string values. If the operator is In or NotIn,
                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                  the values array must be empty. If the operator is Gt or Lt, the values
                                  array must have a single element, which will be interpreted as an integer.
                                  This array is replaced during a strategic merge patch.
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - key
                            - operator
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        matchFields:
                          description: A list of node selector requirements by node's
                            fields.
                          items:
                            description: |-
                              A node selector requirement is a selector that contains values, a key, and an operator
                              that relates the key and values.
                            properties:
                              key:
                                description: The label key that the selector applies
                                  to.
                                type: string
                              operator:
                                description: |-
                                  Represents a key's relationship to a set of values.
                                  Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                type: string
                              values:
                                description: |-
                                  An array of string values. If the operator is In or NotIn,
                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                  the values array must be empty. If the operator is Gt or Lt, the values
                                  array must have a single element, which will be interpreted as an integer.
                                  This array is replaced during a strategic merge patch.
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - key
                            - operator
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                      type: object
                      x-kubernetes-map-type: atomic
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - nodeSelectorTerms
                type: object
                x-kubernetes-map-type: atomic
              nodeSelector:
                additionalProperties:
                  type: string
                description: NodeSelector restricts the nodes that provide and use
                  storage.
                type: object
              patches:
                description: Patches are applied to the objects that the operator
                  creates for the cluster.
                items:
                  description: Patch is a kustomize patch for objects that the operator
                    creates.
                  properties:
                    options:
                      additionalProperties:
                        type: boolean
                      description: Options allow a patch to change an object's name
                        or kind.
                      type: object
                    patch:
                      description: Patch is a strategic merge patch or a JSON patch.
                      minLength: 1
                      type: string
                    target:
                      description: Target selects the objects to patch. It can be
                        omitted if a strategic merge patch names its object.
                      properties:
                        annotationSelector:
                          description: AnnotationSelector matches annotations.
                          type: string
                        group:
                          description: Group is the API group of the object.
                          type: string
                        kind:
                          description: Kind is the kind of the object.
                          type: string
                        labelSelector:
                          description: LabelSelector matches labels.
                          type: string
                        name:
                          description: Name is the name of the object.
                          type: string
                        namespace:
                          description: Namespace is the namespace of the object.
                          type: string
                        version:
                          description: Version is the API version of the object.
                          type: string
                      type: object
                  required:
                  - patch
                  type: object
                type: array
              properties:
                description: Properties are set on the controller.
                items:
                  description: Property is a key-value setting of an object in the
                    storage cluster.
                  properties:
                    name:
                      description: Name is the property key.
                      minLength: 1
                      type: string
                    value:
                      description: Value is the property value.
                      type: string
                  required:
                  - name
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              repository:
                description: Repository overrides the default repository of all container
                  images.
                type: string
              tolerations:
                description: Tolerations apply to all pods that run on the storage
                  nodes.
                items:
                  description: |-
                    The pod this Toleration is attached to tolerates any taint that matches
                    the triple <key,value,effect> using the matching operator <operator>.
                  properties:
                    effect:
                      description: |-
                        Effect indicates the taint effect to match. Empty means match all taint effects.
                        When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                      type: string
                    key:
                      description: |-
                        Key is the taint key that the toleration applies to. Empty means match all taint keys.
                        If the key is empty, operator must be Exists; this combination means to match all values and all keys.
                      type: string
                    operator:
                      description: |-
                        Operator represents a key's relationship to the value.
                        Valid operators are Exists, Equal, Lt, and Gt. Defaults to Equal.
                        Exists is equivalent to wildcard for value, so that a pod can
                        tolerate all taints of a particular category.
                        Lt and Gt perform numeric comparisons (requires feature gate TaintTolerationComparisonOperators).
                      type: string
                    tolerationSeconds:
                      description: |-
                        TolerationSeconds represents the period of time the toleration (which must be
                        of effect NoExecute, otherwise this field is ignored) tolerates the taint. By default,
                        it is not set, which means tolerate the taint forever (do not evict). Zero and
                        negative values will be treated as 0 (evict immediately) by the system.
                      format: int64
                      type: integer
                    value:
                      description: |-
                        Value is the taint value the toleration matches to.
                        If the operator is Exists, the value should be empty, otherwise just a regular string.
                      type: string
                  type: object
                type: array
            type: object
          status:
            description: Status is the observed state of the cluster.
            properties:
              availableCapacityBytes:
                description: AvailableCapacityBytes is the total size of all storage
                  pools.
                format: int64
                type: integer
              capacity:
                description: Capacity shows the used and total capacity, for display.
                type: string
              conditions:
                description: Conditions describe the current state of the object.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              freeCapacityBytes:
                description: FreeCapacityBytes is the free space in all storage pools.
                format: int64
                type: integer
              numberOfSnapshots:
                description: NumberOfSnapshots is the number of snapshots.
                format: int32
                type: integer
              numberOfVolumes:
                description: NumberOfVolumes is the number of volumes.
                format: int32
                type: integer
              runningSatellites:
                description: RunningSatellites is the number of connected satellites.
                format: int32
                type: integer
              satellites:
                description: Satellites shows the numbers of running and scheduled
                  satellites, for display.
                type: string
              scheduledSatellites:
                description: ScheduledSatellites is the number of nodes that should
                  run a satellite.
                format: int32
                type: integer
              version:
                description: Version is the version of the controller.
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
