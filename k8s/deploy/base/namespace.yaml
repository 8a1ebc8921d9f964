apiVersion: v1
kind: Namespace
metadata:
  name: holdfast
  labels:
    # Satellites create block devices, and the CSI node plugin mounts them.
    pod-security.kubernetes.io/enforce: privileged
