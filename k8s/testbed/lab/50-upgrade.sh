# shellcheck shell=bash
# A rolling upgrade to a second build while the pods write. The nodes pull its images from the registry.
before=$(writers)
push new operator controller csi ha affinity nfs
helm upgrade linstor-operator "$BIN"/lab/new/charts/linstor-operator-*.tgz --wait >/dev/null
until_ok shows 'linstor-satellite.n1: .*ImagePull' condition linstorcluster/linbit-sds Available
shows 'satellite:old' k get -n "$ns" daemonset linstor-satellite.n2 -o wide
progresses jenkins
step "the upgrade stopped at the first satellite, whose image cannot be pulled"

push new satellite
for n in n2 n3 n4; do until_ok shows 'satellite:new' k get -n "$ns" daemonset linstor-satellite.$n -o wide; done
k rollout status -n "$ns" deployments,daemonsets --timeout="${wait_timeout}s" >/dev/null
await linstorcluster/linbit-sds --for=condition=Available
shows new linstor controller version
for n in n1 n2 n3 n4; do shows new k exec -n "$ns" daemonset/linstor-satellite.$n -c linstor-satellite -- holdfast-satellite --version; done
# A satellite that starts on a busy node may need a second attempt to find its tools.
for n in n2 n3 n4; do until_ok shows 'LVM_THIN.*DRBD' k get linstorsatellite $n -o wide; done
progresses jenkins
progresses vault
[ "$(writers)" = "$before" ] || fail "a writer was restarted during the upgrade"
step "all components run the new build, and no writer was interrupted"
