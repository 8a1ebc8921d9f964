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
        description: LinstorSatelliteConfiguration says what satellites on some nodes
          shall be like.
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
            description: Spec is what is wanted.
            properties:
              deletionPolicy:
                description: |-
                  DeletionPolicy says what becomes of the node in the storage cluster when the satellite
                  goes: Retain keeps it, Evacuate moves its replicas away first, Delete forgets it.
                enum:
                - Evacuate
                - Retain
                - Delete
                type: string
              evacuationStrategy:
                description: EvacuationStrategy says how long to wait for pods to
                  move before the replicas do.
                properties:
                  attachedVolumeReattachTimeout:
                    description: AttachedVolumeReattachTimeout is for volumes that
                      are in use.
                    type: string
                    x-kubernetes-validations:
                    - message: give a duration such as 5m
                      rule: duration(self) >= duration('0s')
                  unattachedVolumeAttachTimeout:
                    description: UnattachedVolumeAttachTimeout is for the others.
                    type: string
                    x-kubernetes-validations:
                    - message: give a duration such as 5m
                      rule: duration(self) >= duration('0s')
                type: object
              internalTLS:
                description: InternalTLS protects the link to the controller with
                  certificates of your own.
                nullable: true
                properties:
                  caReference:
                    description: CAReference is the authority of the other side.
                    properties:
                      key:
                        default: ca.crt
                        description: Key in the object.
                        type: string
                      kind:
                        default: Secret
                        description: Kind of the object.
                        enum:
                        - ConfigMap
                        - Secret
                        type: string
                      name:
                        description: Name of the object.
                        minLength: 1
                        type: string
                      optional:
                        description: Optional does without the object if it is missing.
                        type: boolean
                    required:
                    - name
                    type: object
                  certManager:
                    description: CertManager has the certificate made.
                    properties:
                      group:
                        description: Group of the issuer's API.
                        type: string
                      kind:
                        description: Kind is Issuer or ClusterIssuer.
                        type: string
                      name:
                        description: Name of the issuer.
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  secretName:
                    description: SecretName is the secret with the certificate.
                    type: string
                  tlsHandshakeDaemon:
                    description: 'TLSHandshakeDaemon is accepted without effect: satellites
                      are in the host''s network, where the host''s tlshd serves DRBD.'
                    type: boolean
                type: object
              ipFamilies:
                description: IPFamilies are those that replication uses.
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
                description: NodeAffinity selects among them.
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
                description: NodeSelector selects the nodes.
                type: object
              patches:
                description: Patches of the objects that the operator makes for the
                  satellite.
                items:
                  description: Patch changes objects that the operator makes, in kustomize's
                    format.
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
                      description: Target selects the objects; a merge patch that
                        names its object needs none.
                      properties:
                        annotationSelector:
                          description: AnnotationSelector matches annotations.
                          type: string
                        group:
                          description: Group of the API.
                          type: string
                        kind:
                          description: Kind of the object.
                          type: string
                        labelSelector:
                          description: LabelSelector matches labels.
                          type: string
                        name:
                          description: Name of the object.
                          type: string
                        namespace:
                          description: Namespace of the object.
                          type: string
                        version:
                          description: Version of the API.
                          type: string
                      type: object
                  required:
                  - patch
                  type: object
                type: array
              podTemplate:
                description: PodTemplate is merged over that of the satellite.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              properties:
                description: Properties of the node in the storage cluster.
                items:
                  description: |-
                    NodeProperty is a property whose value may come from the node. Exactly one of value,
                    valueFrom and expandFrom is set.
                  properties:
                    expandFrom:
                      description: ExpandFrom makes one property, or several, of all
                        fields that a wildcard matches.
                      properties:
                        delimiter:
                          description: Delimiter joins the values of all matches into
                            one property.
                          type: string
                        nameTemplate:
                          description: |-
                            NameTemplate is added to the property's name; $1 is what the wildcard matched, $2 the
                            field's value. There is then one property for each match.
                          type: string
                        nodeFieldRef:
                          description: NodeFieldRef is such as metadata.labels['topology/*'].
                          pattern: ^metadata\.(labels|annotations)(\['[^*']*\*[^*']*'\])?$
                          type: string
                        valueTemplate:
                          description: ValueTemplate is the value, with the same signs.
                          type: string
                      required:
                      - nodeFieldRef
                      type: object
                      x-kubernetes-validations:
                      - message: set nameTemplate for a property per match or delimiter
                          for a single property, not both
                        rule: '!has(self.nameTemplate) || !has(self.delimiter)'
                    name:
                      description: Name of the property.
                      minLength: 1
                      type: string
                    optional:
                      description: Optional leaves the property out when its value
                        is empty.
                      type: boolean
                    value:
                      description: Value of the property.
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
                description: ResourceNameSuffixSeparator stands between the satellite's
                  name and those of its objects.
                type: string
              storagePools:
                description: StoragePools of the node.
                items:
                  description: StoragePool is a place for volumes. Exactly one kind
                    is set.
                  properties:
                    filePool:
                      description: FilePool is a directory with files of full size.
                      properties:
                        directory:
                          description: Directory is /var/lib/linstor-pools/NAME if
                            it is not set.
                          maxLength: 1024
                          type: string
                          x-kubernetes-validations:
                          - message: give an absolute path without . and .., such
                              as /var/lib/linstor-pools/pool1
                            rule: self == '' || self.matches('^(/[^/]+)+$') && !self.matches('/[.][.]?(/|$)')
                      type: object
                      x-kubernetes-validations:
                      - message: directory cannot be changed, since volumes may be
                          in the pool; add a pool with a new name
                        rule: 'has(self.directory) ? has(oldSelf.directory) && self.directory
                          == oldSelf.directory : !has(oldSelf.directory)'
                    fileThinPool:
                      description: FileThinPool is a directory with files that take
                        what is written.
                      properties:
                        directory:
                          description: Directory is /var/lib/linstor-pools/NAME if
                            it is not set.
                          maxLength: 1024
                          type: string
                          x-kubernetes-validations:
                          - message: give an absolute path without . and .., such
                              as /var/lib/linstor-pools/pool1
                            rule: self == '' || self.matches('^(/[^/]+)+$') && !self.matches('/[.][.]?(/|$)')
                      type: object
                      x-kubernetes-validations:
                      - message: directory cannot be changed, since volumes may be
                          in the pool; add a pool with a new name
                        rule: 'has(self.directory) ? has(oldSelf.directory) && self.directory
                          == oldSelf.directory : !has(oldSelf.directory)'
                    lvmPool:
                      description: LvmPool is a volume group.
                      properties:
                        physicalVolumeCreateArguments:
                          description: PhysicalVolumeCreateArguments are given to
                            pvcreate when the pool is made from devices.
                          items:
                            type: string
                          type: array
                        volumeGroup:
                          description: VolumeGroup is the pool's name if it is not
                            set.
                          maxLength: 127
                          pattern: ^([A-Za-z0-9.+_][A-Za-z0-9.+_-]*)?$
                          type: string
                        volumeGroupCreateArguments:
                          description: VolumeGroupCreateArguments are given to vgcreate
                            when the pool is made from devices.
                          items:
                            type: string
                          type: array
                      type: object
                      x-kubernetes-validations:
                      - message: volumeGroup cannot be changed, since volumes may
                          be in the pool; add a pool with a new name
                        rule: 'has(self.volumeGroup) ? has(oldSelf.volumeGroup) &&
                          self.volumeGroup == oldSelf.volumeGroup : !has(oldSelf.volumeGroup)'
                    lvmThinPool:
                      description: LvmThinPool is a thin pool in a volume group.
                      properties:
                        logicalVolumeCreateArguments:
                          description: LogicalVolumeCreateArguments are given to lvcreate
                            when the pool is made from devices.
                          items:
                            type: string
                          type: array
                        physicalVolumeCreateArguments:
                          description: PhysicalVolumeCreateArguments are given to
                            pvcreate when the pool is made from devices.
                          items:
                            type: string
                          type: array
                        thinPool:
                          description: ThinPool is the pool's name if it is not set.
                          maxLength: 127
                          pattern: ^([A-Za-z0-9.+_][A-Za-z0-9.+_-]*)?$
                          type: string
                        volumeGroup:
                          description: VolumeGroup is linstor_ and the thin pool's
                            name if it is not set.
                          maxLength: 127
                          pattern: ^([A-Za-z0-9.+_][A-Za-z0-9.+_-]*)?$
                          type: string
                        volumeGroupCreateArguments:
                          description: VolumeGroupCreateArguments are given to vgcreate
                            when the pool is made from devices.
                          items:
                            type: string
                          type: array
                      type: object
                      x-kubernetes-validations:
                      - message: volumeGroup cannot be changed, since volumes may
                          be in the pool; add a pool with a new name
                        rule: 'has(self.volumeGroup) ? has(oldSelf.volumeGroup) &&
                          self.volumeGroup == oldSelf.volumeGroup : !has(oldSelf.volumeGroup)'
                      - message: thinPool cannot be changed, since volumes may be
                          in the pool; add a pool with a new name
                        rule: 'has(self.thinPool) ? has(oldSelf.thinPool) && self.thinPool
                          == oldSelf.thinPool : !has(oldSelf.thinPool)'
                    name:
                      description: Name of the pool.
                      pattern: ^[A-Za-z0-9][A-Za-z0-9_-]{1,46}[A-Za-z0-9]$
                      type: string
                    properties:
                      description: Properties of the pool.
                      items:
                        description: |-
                          NodeProperty is a property whose value may come from the node. Exactly one of value,
                          valueFrom and expandFrom is set.
                        properties:
                          expandFrom:
                            description: ExpandFrom makes one property, or several,
                              of all fields that a wildcard matches.
                            properties:
                              delimiter:
                                description: Delimiter joins the values of all matches
                                  into one property.
                                type: string
                              nameTemplate:
                                description: |-
                                  NameTemplate is added to the property's name; $1 is what the wildcard matched, $2 the
                                  field's value. There is then one property for each match.
                                type: string
                              nodeFieldRef:
                                description: NodeFieldRef is such as metadata.labels['topology/*'].
                                pattern: ^metadata\.(labels|annotations)(\['[^*']*\*[^*']*'\])?$
                                type: string
                              valueTemplate:
                                description: ValueTemplate is the value, with the
                                  same signs.
                                type: string
                            required:
                            - nodeFieldRef
                            type: object
                            x-kubernetes-validations:
                            - message: set nameTemplate for a property per match or
                                delimiter for a single property, not both
                              rule: '!has(self.nameTemplate) || !has(self.delimiter)'
                          name:
                            description: Name of the property.
                            minLength: 1
                            type: string
                          optional:
                            description: Optional leaves the property out when its
                              value is empty.
                            type: boolean
                          value:
                            description: Value of the property.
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
                      description: Source is what the pool is made from if it is not
                        there.
                      properties:
                        hostDevices:
                          description: HostDevices are paths below /dev.
                          items:
                            maxLength: 255
                            pattern: ^/dev(/[^/.\s][^/\s]*)+$
                            type: string
                          maxItems: 256
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                      type: object
                    zfsPool:
                      description: ZfsPool is a zpool.
                      properties:
                        zPool:
                          description: ZPool is the pool's name if it is not set.
                          maxLength: 255
                          type: string
                        zpoolCreateArguments:
                          description: ZpoolCreateArguments are given to zpool create
                            when the pool is made from devices.
                          items:
                            type: string
                          type: array
                      type: object
                      x-kubernetes-validations:
                      - message: zPool cannot be changed, since volumes may be in
                          the pool; add a pool with a new name
                        rule: 'has(self.zPool) ? has(oldSelf.zPool) && self.zPool
                          == oldSelf.zPool : !has(oldSelf.zPool)'
                    zfsThinPool:
                      description: ZfsThinPool is a zpool whose volumes take what
                        is written.
                      properties:
                        zPool:
                          description: ZPool is the pool's name if it is not set.
                          maxLength: 255
                          type: string
                        zpoolCreateArguments:
                          description: ZpoolCreateArguments are given to zpool create
                            when the pool is made from devices.
                          items:
                            type: string
                          type: array
                      type: object
                      x-kubernetes-validations:
                      - message: zPool cannot be changed, since volumes may be in
                          the pool; add a pool with a new name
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
                  - message: a pool of files is not made from devices; remove source
                    rule: '!has(self.source) || !(has(self.filePool) || has(self.fileThinPool))'
                  - message: the kind cannot be changed, since volumes may be in the
                      pool; add a pool with a new name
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
            description: Status is what there is.
            properties:
              appliedTo:
                description: AppliedTo are their names.
                items:
                  type: string
                type: array
              conditions:
                description: Conditions of the object.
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
                description: Matched is the number of satellites.
                format: int64
                type: integer
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
