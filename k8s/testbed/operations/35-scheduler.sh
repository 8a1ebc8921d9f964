# shellcheck shell=bash
# The optional scheduler is installed, and pods do not name it.
scheduler=$(k kustomize ../deploy/scheduler | sed "s/piraeus-datastore/$ns/")
k apply -f - <<<"$scheduler" >/dev/null
new_claim near plain 16Mi
scheduler_for() {
  k create --dry-run=server -o jsonpath='{.spec.schedulerName}' -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: probe},
    spec: {containers: [{name: shell, image: '$busybox'}], volumes: [{name: data, $1}]}}"
}
until_ok shows '^linstor$' scheduler_for 'persistentVolumeClaim: {claimName: near}'
shows '^default-scheduler$' scheduler_for 'emptyDir: {}'
consumer near
shows '^linstor$' k get pod -l app=near -o jsonpath='{.items[0].spec.schedulerName}'
remove near
k delete -f - <<<"$scheduler" >/dev/null
step "only the pod with a volume of Holdfast got the scheduler"
