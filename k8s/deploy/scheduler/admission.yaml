# Assigns the scheduler to new pods that use Holdfast volumes. The operator serves the webhook, and stores its
# certificate in caBundle. The scheduler must not do either, because it could then put anything into pods.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: linstor-scheduler-admission
webhooks:
- name: scheduler.holdfast.storage
  admissionReviewVersions: [v1]
  sideEffects: None
  # While the operator is down, pods are created with the default scheduler.
  failurePolicy: Ignore
  timeoutSeconds: 2
  clientConfig:
    service: {name: linstor-scheduler-admission, namespace: piraeus-datastore}
  rules:
  - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
  namespaceSelector:
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, kube-public, kube-node-lease, piraeus-datastore]}
    - {key: holdfast.storage/assign-scheduler, operator: NotIn, values: ["false"]}
  objectSelector:
    matchExpressions:
    - {key: holdfast.storage/assign-scheduler, operator: NotIn, values: ["false"]}
  # Other pods never wait for the webhook.
  matchConditions:
  - name: default-scheduler
    expression: object.spec.schedulerName == 'default-scheduler' && !has(object.spec.nodeName)
  - name: has-claims
    expression: has(object.spec.volumes) && object.spec.volumes.exists(v, has(v.persistentVolumeClaim) || has(v.ephemeral))
---
apiVersion: v1
kind: Service
metadata:
  name: linstor-scheduler-admission
  labels:
    app.kubernetes.io/component: linstor-scheduler
spec:
  selector:
    app.kubernetes.io/component: piraeus-operator
  ports:
  - {name: admission, port: 443, targetPort: 9443}
