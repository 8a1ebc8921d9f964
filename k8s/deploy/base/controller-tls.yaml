# Client configuration for commands that run in the controller's container when the API uses TLS.
apiVersion: v1
kind: ConfigMap
metadata:
  name: linstor-client-config
  labels:
    app.kubernetes.io/component: linstor-controller
data:
  api-tls.conf: |
    [global]
    controllers=https://linstor-controller:3371
    cafile=/etc/linstor/client/ca.crt
    certfile=/etc/linstor/client/tls.crt
    keyfile=/etc/linstor/client/tls.key
