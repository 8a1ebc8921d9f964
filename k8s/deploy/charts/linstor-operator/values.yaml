image:
  # Registry of the Holdfast images, such as registry.example/storage. Leave empty for images preloaded on the nodes.
  registry: ""
  # Defaults to the chart's appVersion.
  tag: ""
# Credentials from which a pull secret is created for the operator and all its pods.
imageCredentials:
  registry: "" # defaults to the host of image.registry
  username: ""
  password: ""
# Existing pull secrets, as [{name: NAME}].
imagePullSecrets: []
replicaCount: 1
nodeSelector: {}
tolerations: []
affinity: {}
resources: {}
podLabels: {}
podAnnotations: {}
podSecurityContext: {}
priorityClassName: ""
