# shellcheck shell=bash
# Runs Kubernetes' external storage suite, from the parent directory. UPSTREAM_FOCUS selects specs by a regular expression.

# upstream_suite SINGLE_NODE SPECS PARAMETERS: runs the suite on a class with these parameters, and fails unless at least
# SPECS specs pass. SINGLE_NODE is true if the class's volumes are accessible on only one node.
upstream_suite() {
  local report=$BED/upstream.json passed
  sed "s/SINGLE_NODE/$1/" upstream/driver.yaml >"$BED/driver.yaml"
  # With topology keys, the suite moves a volume only between nodes that have the same values, which no two nodes do.
  $1 || sed -i /TopologyKeys/d "$BED/driver.yaml"
  # The suite's timeouts are for real processors.
  $1 || echo "Timeouts: {$(printf '%s: 15m, ' Pod{Start,StartShort,Delete} Claim{Provision,ProvisionShort,Bound} DataSourceProvision PVDelete Snapshot{Create,Delete})}" >>"$BED/driver.yaml"
  k apply -f - >/dev/null <<X
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: upstream}, provisioner: linstor.csi.linbit.com,
 allowVolumeExpansion: true, volumeBindingMode: WaitForFirstConsumer, parameters: {$3}}
---
{apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshotClass, metadata: {name: upstream}, driver: linstor.csi.linbit.com, deletionPolicy: Delete}
---
{apiVersion: storage.k8s.io/v1, kind: VolumeAttributesClass, metadata: {name: upstream}, driverName: linstor.csi.linbit.com,
 parameters: {property.linstor.csi.linbit.com/Aux/tier: gold}}
X
  # Disruptive specs restart the kubelet over SSH. The others need Windows or SELinux nodes, or a volume populator.
  ./bed.sh in 1 "$BIN/upstream/ginkgo" --no-color --silence-skips --procs "${UPSTREAM_PROCS:-8}" --timeout 4h \
    --focus "External.Storage.*${UPSTREAM_FOCUS:-}" --skip '\[Disruptive\]|\[Feature:(Windows|SELinux)|any volume data source' \
    --output-dir "$BED" --json-report upstream.json "$BIN/upstream/suite.test" -- \
    -kubeconfig "$BED/admin.conf" -kubectl-path "$BIN/kubectl" -storage.testdriver "$BED/driver.yaml" >"$BED/upstream.log" 2>&1 ||
    fail "the upstream suite failed; see $BED/upstream.log: $(sed -n '/^Summarizing/,$p' "$BED/upstream.log")"
  passed=$(jq '[.[].SpecReports[] | select(.LeafNodeType == "It" and .State == "passed")] | length' "$report")
  echo "      $passed specs passed. The suite itself skipped:"
  jq -r '.[].SpecReports[] | select(.State == "skipped") | .Failure.Message // empty' "$report" | sort | uniq -c | sort -rn | cut -c1-140
  [ -n "${UPSTREAM_FOCUS:-}" ] || [ "$passed" -ge "$2" ] || fail "only $passed of the expected $2 specs ran"
}
