---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.22.0
  name: linstornodeconnections.piraeus.io
spec:
  group: piraeus.io
  names:
    kind: LinstorNodeConnection
    listKind: LinstorNodeConnectionList
    plural: linstornodeconnections
    singular: linstornodeconnection
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=='Configured')].status
      name: Configured
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1
    schema:
      openAPIV3Schema:
        description: LinstorNodeConnection configures the replication between pairs
          of nodes.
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
            description: Spec is the desired state of the connections.
            properties:
              paths:
                description: Paths are the network paths used for replication.
                items:
                  description: Path is a network path between two nodes.
                  properties:
                    interface:
                      description: Interface is the name of the network interface
                        on both nodes.
                      minLength: 1
                      type: string
                    name:
                      description: Name is the name of the path.
                      minLength: 1
                      type: string
                  required:
                  - interface
                  - name
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              properties:
                description: Properties are set on the node connection.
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
              selector:
                description: Selector selects the pairs of nodes that match at least
                  one term. An empty list selects all pairs.
                items:
                  description: PairSelector matches a pair of nodes if all of its
                    requirements match.
                  properties:
                    matchLabels:
                      description: MatchLabels lists the requirements on the labels
                        of the two nodes.
                      items:
                        description: PairRequirement is a requirement on a label of
                          two nodes.
                        properties:
                          key:
                            description: Key is the label key.
                            minLength: 1
                            type: string
                          op:
                            default: Exists
                            description: |-
                              Op is the comparison operator. Same and NotSame compare the two nodes with each other; the other
                              operators must match on both nodes.
                            enum:
                            - Exists
                            - DoesNotExist
                            - In
                            - NotIn
                            - Same
                            - NotSame
                            type: string
                          values:
                            description: Values are the label values for the operators
                              In and NotIn.
                            items:
                              type: string
                            type: array
                        required:
                        - key
                        type: object
                        x-kubernetes-validations:
                        - message: specify values with the operators In and NotIn,
                            and only with these
                          rule: (self.op == 'In' || self.op == 'NotIn') == (has(self.values)
                            && size(self.values) > 0)
                      maxItems: 256
                      type: array
                  required:
                  - matchLabels
                  type: object
                maxItems: 256
                type: array
            type: object
          status:
            description: Status is the observed state of the connections.
            properties:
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
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
