image:
  # Where Holdfast's images are, such as registry.example/storage; empty for images that are loaded on the nodes.
  registry: ""
  # Empty takes the chart's appVersion.
  tag: ""
# A pull secret is made from these, for the operator and all its pods.
imageCredentials:
  registry: "" # empty takes the host of image.registry
  username: ""
  password: ""
# Existing pull secrets, as [{name: NAME}].
imagePullSecrets: []
replicaCount: 1
nodeSelector: {}
tolerations: []
