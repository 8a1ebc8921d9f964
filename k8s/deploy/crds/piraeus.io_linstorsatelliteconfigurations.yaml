---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.22.0
  name: linstorsatelliteconfigurations.piraeus.io
spec:
  group: piraeus.io
  names:
    kind: LinstorSatelliteConfiguration
    listKind: LinstorSatelliteConfigurationList
    plural: linstorsatelliteconfigurations
    singular: linstorsatelliteconfiguration
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.nodeSelector
      name: Selector
      type: string
    - jsonPath: .status.conditions[?(@.type=='Applied')].status
      name: Applied
      type: string
    - jsonPath: .status.matched
      name: Matched
      type: integer
    - jsonPath: .status.appliedTo
      name: Satellites
      priority: 10
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1
    schema:
      openAPIV3Schema:
        description: LinstorSatelliteConfiguration configures the satellites on a
          set of nodes.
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
            description: Spec is the desired configuration.
            properties:
              deletionPolicy:
                description: |-
                  DeletionPolicy determines what happens to the node in the storage cluster when the satellite is
                  deleted. Retain keeps the node, Evacuate moves its replicas to other nodes first, and Delete removes it
                  without an evacuation.
                enum:
                - Evacuate
                - Retain
                - Delete
                type: string
              evacuationStrategy:
                description: EvacuationStrategy sets how long an evacuation waits
                  for pods to move before it moves the replicas.
                properties:
                  attachedVolumeReattachTimeout:
                    description: |-
                      AttachedVolumeReattachTimeout is how long to wait for a volume that is in use to be attached on another
                      node.
                    type: string
                    x-kubernetes-validations:
                    - message: specify a duration such as 5m
                      rule: duration(self) >= duration('0s')
                  unattachedVolumeAttachTimeout:
                    description: |-
                      UnattachedVolumeAttachTimeout is how long to wait for a volume that is not in use to be attached on
                      another node.
                    type: string
                    x-kubernetes-validations:
                    - message: specify a duration such as 5m
                      rule: duration(self) >= duration('0s')
                type: object
              internalTLS:
                description: InternalTLS secures the connection to the controller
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
              ipFamilies:
                description: IPFamilies lists the IP families used for replication.
                items:
                  description: |-
                    IPFamily represents the IP Family (IPv4 or IPv6). This type is used
                    to express the family of an IP expressed by a type (e.g. service.spec.ipFamilies).
                  enum:
                  - IPv4
                  - IPv6
                  type: string
                type: array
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
                description: NodeSelector selects the nodes to which the configuration
                  applies.
                type: object
              patches:
                description: Patches are applied to the objects that the operator
                  creates for the satellite.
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
              podTemplate:
                description: PodTemplate is merged into the pod template of the satellite.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              properties:
                description: Properties are set on the node in the storage cluster.
                items:
                  description: |-
                    NodeProperty is a property whose value can be taken from the Kubernetes node. Set only one of value,
                    valueFrom and expandFrom.
                  properties:
                    expandFrom:
                      description: ExpandFrom creates one or several properties from
                        all node fields that match a wildcard.
                      properties:
                        delimiter:
                          description: Delimiter joins the values of all matches into
                            one property.
                          type: string
                        nameTemplate:
                          description: |-
                            NameTemplate is appended to the property name, which creates one property per match. $1 expands to the
                            text that the wildcard matched, and $2 to the value of the field.
                          type: string
                        nodeFieldRef:
                          description: NodeFieldRef is a field reference with a wildcard,
                            for example metadata.labels['topology/*'].
                          pattern: ^metadata\.(labels|annotations)(\['[^*']*\*[^*']*'\])?$
                          type: string
                        valueTemplate:
                          description: ValueTemplate is the property value. $1 and
                            $2 expand as in nameTemplate.
                          type: string
                      required:
                      - nodeFieldRef
                      type: object
                      x-kubernetes-validations:
                      - message: set nameTemplate for a property per match or delimiter
                          for a single property, not both
                        rule: '!has(self.nameTemplate) || !has(self.delimiter)'
                    name:
                      description: Name is the property key.
                      minLength: 1
                      type: string
                    optional:
                      description: Optional omits the property if its value is empty.
                      type: boolean
                    value:
                      description: Value is the property value.
                      type: string
                    valueFrom:
                      description: ValueFrom takes the value from a field of the node.
                      properties:
                        nodeFieldRef:
                          description: NodeFieldRef is metadata.name, metadata.labels['KEY']
                            or metadata.annotations['KEY'].
                          pattern: ^metadata\.(name|(labels|annotations)\['[^*']+'\])$
                          type: string
                      required:
                      - nodeFieldRef
                      type: object
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: set only one of value, valueFrom and expandFrom
                    rule: '(has(self.value) && size(self.value) > 0 ? 1 : 0) + (has(self.valueFrom)
                      ? 1 : 0) + (has(self.expandFrom) ? 1 : 0) <= 1'
                maxItems: 256
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              resourceNameSuffixSeparator:
                description: |-
                  ResourceNameSuffixSeparator separates the name of each generated object from the satellite's name,
                  which is its suffix.
                type: string
              storagePools:
                description: StoragePools are the storage pools of the node.
                items:
                  description: StoragePool describes a storage pool. Exactly one pool
                    type must be set.
                  properties:
                    filePool:
                      description: FilePool configures a pool of fully allocated files
                        in a directory.
                      properties:
                        directory:
                          description: Directory holds the volume files. It defaults
                            to /var/lib/linstor-pools/NAME.
                          maxLength: 1024
                          type: string
                          x-kubernetes-validations:
                          - message: specify an absolute path without . and .., such
                              as /var/lib/linstor-pools/pool1
                            rule: self == '' || self.matches('^(/[^/]+)+$') && !self.matches('/[.][.]?(/|$)')
                      type: object
                      x-kubernetes-validations:
                      - message: directory cannot be changed, because the pool may
                          contain volumes; add a pool with a new name
                        rule: 'has(self.directory) ? has(oldSelf.directory) && self.directory
                          == oldSelf.directory : !has(oldSelf.directory)'
                    fileThinPool:
                      description: FileThinPool configures a pool of sparse files
                        in a directory.
                      properties:
                        directory:
                          description: Directory holds the volume files. It defaults
                            to /var/lib/linstor-pools/NAME.
                          maxLength: 1024
                          type: string
                          x-kubernetes-validations:
                          - message: specify an absolute path without . and .., such
                              as /var/lib/linstor-pools/pool1
                            rule: self == '' || self.matches('^(/[^/]+)+$') && !self.matches('/[.][.]?(/|$)')
                      type: object
                      x-kubernetes-validations:
                      - message: directory cannot be changed, because the pool may
                          contain volumes; add a pool with a new name
                        rule: 'has(self.directory) ? has(oldSelf.directory) && self.directory
                          == oldSelf.directory : !has(oldSelf.directory)'
                    lvmPool:
                      description: LvmPool configures a pool on an LVM volume group.
                      properties:
                        physicalVolumeCreateArguments:
                          description: PhysicalVolumeCreateArguments are passed to
                            pvcreate when the pool is created from devices.
                          items:
                            type: string
                          type: array
                        volumeGroup:
                          description: VolumeGroup is the name of the volume group.
                            It defaults to the name of the storage pool.
                          maxLength: 127
                          pattern: ^([A-Za-z0-9.+_][A-Za-z0-9.+_-]*)?$
                          type: string
                        volumeGroupCreateArguments:
                          description: VolumeGroupCreateArguments are passed to vgcreate
                            when the pool is created from devices.
                          items:
                            type: string
                          type: array
                      type: object
                      x-kubernetes-validations:
                      - message: volumeGroup cannot be changed, because the pool may
                          contain volumes; add a pool with a new name
                        rule: 'has(self.volumeGroup) ? has(oldSelf.volumeGroup) &&
                          self.volumeGroup == oldSelf.volumeGroup : !has(oldSelf.volumeGroup)'
                    lvmThinPool:
                      description: LvmThinPool configures a pool on an LVM thin pool.
                      properties:
                        logicalVolumeCreateArguments:
                          description: LogicalVolumeCreateArguments are passed to
                            lvcreate when the pool is created from devices.
                          items:
                            type: string
                          type: array
                        physicalVolumeCreateArguments:
                          description: PhysicalVolumeCreateArguments are passed to
                            pvcreate when the pool is created from devices.
                          items:
                            type: string
                          type: array
                        thinPool:
                          description: ThinPool is the name of the thin pool. It defaults
                            to the name of the storage pool.
                          maxLength: 127
                          pattern: ^([A-Za-z0-9.+_][A-Za-z0-9.+_-]*)?$
                          type: string
                        volumeGroup:
                          description: |-
                            VolumeGroup is the name of the volume group. It defaults to "linstor_" followed by the name of the thin
                            pool.
                          maxLength: 127
                          pattern: ^([A-Za-z0-9.+_][A-Za-z0-9.+_-]*)?$
                          type: string
                        volumeGroupCreateArguments:
                          description: VolumeGroupCreateArguments are passed to vgcreate
                            when the pool is created from devices.
                          items:
                            type: string
                          type: array
                      type: object
                      x-kubernetes-validations:
                      - message: volumeGroup cannot be changed, because the pool may
                          contain volumes; add a pool with a new name
                        rule: 'has(self.volumeGroup) ? has(oldSelf.volumeGroup) &&
                          self.volumeGroup == oldSelf.volumeGroup : !has(oldSelf.volumeGroup)'
                      - message: thinPool cannot be changed, because the pool may
                          contain volumes; add a pool with a new name
                        rule: 'has(self.thinPool) ? has(oldSelf.thinPool) && self.thinPool
                          == oldSelf.thinPool : !has(oldSelf.thinPool)'
                    name:
                      description: Name is the name of the storage pool.
                      pattern: ^[A-Za-z0-9][A-Za-z0-9_-]{1,46}[A-Za-z0-9]$
                      type: string
                    properties:
                      description: Properties are set on the storage pool.
                      items:
                        description: |-
                          NodeProperty is a property whose value can be taken from the Kubernetes node. Set only one of value,
                          valueFrom and expandFrom.
                        properties:
                          expandFrom:
                            description: ExpandFrom creates one or several properties
                              from all node fields that match a wildcard.
                            properties:
                              delimiter:
                                description: Delimiter joins the values of all matches
                                  into one property.
                                type: string
                              nameTemplate:
                                description: |-
                                  NameTemplate is appended to the property name, which creates one property per match. $1 expands to the
                                  text that the wildcard matched, and $2 to the value of the field.
                                type: string
                              nodeFieldRef:
                                description: NodeFieldRef is a field reference with
                                  a wildcard, for example metadata.labels['topology/*'].
                                pattern: ^metadata\.(labels|annotations)(\['[^*']*\*[^*']*'\])?$
                                type: string
                              valueTemplate:
                                description: ValueTemplate is the property value.
                                  $1 and $2 expand as in nameTemplate.
                                type: string
                            required:
                            - nodeFieldRef
                            type: object
                            x-kubernetes-validations:
                            - message: set nameTemplate for a property per match or
                                delimiter for a single property, not both
                              rule: '!has(self.nameTemplate) || !has(self.delimiter)'
                          name:
                            description: Name is the property key.
                            minLength: 1
                            type: string
                          optional:
                            description: Optional omits the property if its value
                              is empty.
                            type: boolean
                          value:
                            description: Value is the property value.
                            type: string
                          valueFrom:
                            description: ValueFrom takes the value from a field of
                              the node.
                            properties:
                              nodeFieldRef:
                                description: NodeFieldRef is metadata.name, metadata.labels['KEY']
                                  or metadata.annotations['KEY'].
                                pattern: ^metadata\.(name|(labels|annotations)\['[^*']+'\])$
                                type: string
                            required:
                            - nodeFieldRef
                            type: object
                        required:
                        - name
                        type: object
                        x-kubernetes-validations:
                        - message: set only one of value, valueFrom and expandFrom
                          rule: '(has(self.value) && size(self.value) > 0 ? 1 : 0)
                            + (has(self.valueFrom) ? 1 : 0) + (has(self.expandFrom)
                            ? 1 : 0) <= 1'
                      maxItems: 256
                      type: array
                      x-kubernetes-list-map-keys:
                      - name
                      x-kubernetes-list-type: map
                    source:
                      description: Source lists the devices from which the pool is
                        created if it does not exist.
                      properties:
                        hostDevices:
                          description: HostDevices are device paths below /dev.
                          items:
                            maxLength: 255
                            pattern: ^/dev(/[^/.\s][^/\s]*)+$
                            type: string
                          maxItems: 256
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                        raidLevel:
                          description: RaidLevel makes a new LVM pool redundant across
                            its devices, which must have the same size.
                          enum:
                          - JBOD
                          - RAID1
                          - RAID5
                          - RAID6
                          - RAID10
                          type: string
                      type: object
                    zfsPool:
                      description: ZfsPool configures a pool of fully reserved volumes
                        in a zpool.
                      properties:
                        zPool:
                          description: ZPool is the name of the zpool. It defaults
                            to the name of the storage pool.
                          maxLength: 255
                          type: string
                        zpoolCreateArguments:
                          description: ZpoolCreateArguments are passed to zpool create
                            when the pool is created from devices.
                          items:
                            type: string
                          type: array
                      type: object
                      x-kubernetes-validations:
                      - message: zPool cannot be changed, because the pool may contain
                          volumes; add a pool with a new name
                        rule: 'has(self.zPool) ? has(oldSelf.zPool) && self.zPool
                          == oldSelf.zPool : !has(oldSelf.zPool)'
                    zfsThinPool:
                      description: ZfsThinPool configures a pool of sparse volumes
                        in a zpool.
                      properties:
                        zPool:
                          description: ZPool is the name of the zpool. It defaults
                            to the name of the storage pool.
                          maxLength: 255
                          type: string
                        zpoolCreateArguments:
                          description: ZpoolCreateArguments are passed to zpool create
                            when the pool is created from devices.
                          items:
                            type: string
                          type: array
                      type: object
                      x-kubernetes-validations:
                      - message: zPool cannot be changed, because the pool may contain
                          volumes; add a pool with a new name
                        rule: 'has(self.zPool) ? has(oldSelf.zPool) && self.zPool
                          == oldSelf.zPool : !has(oldSelf.zPool)'
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: set exactly one of lvmPool, lvmThinPool, filePool, fileThinPool,
                      zfsPool, zfsThinPool
                    rule: '[has(self.lvmPool), has(self.lvmThinPool), has(self.filePool),
                      has(self.fileThinPool), has(self.zfsPool), has(self.zfsThinPool)].exists_one(set,
                      set)'
                  - message: a file pool cannot be created from devices; remove source
                    rule: '!has(self.source) || !(has(self.filePool) || has(self.fileThinPool))'
                  - message: the pool type cannot be changed, because the pool may
                      contain volumes; add a pool with a new name
                    rule: has(self.lvmPool) == has(oldSelf.lvmPool) && has(self.lvmThinPool)
                      == has(oldSelf.lvmThinPool) && has(self.filePool) == has(oldSelf.filePool)
                      && has(self.fileThinPool) == has(oldSelf.fileThinPool) && has(self.zfsPool)
                      == has(oldSelf.zfsPool) && has(self.zfsThinPool) == has(oldSelf.zfsThinPool)
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
            type: object
          status:
            description: Status is the observed state of the configuration.
            properties:
              appliedTo:
                description: AppliedTo lists the names of the satellites to which
                  the configuration applies.
                items:
                  type: string
                type: array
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
              matched:
                description: Matched is the number of satellites to which the configuration
                  applies.
                format: int64
                type: integer
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
