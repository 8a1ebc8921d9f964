#!/usr/bin/env bash
# Tests the Debian packages in containers with systemd and sshd:
#   run.sh OLD NEW   two directories with the packages; those in NEW have a higher version
# n1 to n3 are controllers and satellites, and n4 is only a satellite. KEEP=1 leaves them running.
# shellcheck disable=SC2016 # the hosts expand the scripts
set -euo pipefail
old=$(realpath "$1") new=$(realpath "$2")
# shellcheck source=test/system/hosts.sh
. "$(dirname "$0")/hosts.sh"
controllers=(n1 n2 n3) hosts=(n1 n2 n3 n4)
nspawn_options=("--bind-ro=$old:/mnt/old" "--bind-ro=$new:/mnt/new")
token_file=/var/lib/linstor.d/auth.json

finish() {
  local status=$? n
  if [ $status != 0 ]; then
    echo "FAIL $step"
    for n in "${hosts[@]}"; do on "$n" 'journalctl -n 15 -u "holdfast-*"' || true; done
    tail -n 40 "$run/log"
    echo "The output above belongs to the failed step $step."
  fi >&3 2>&1
  [ -n "${KEEP:-}" ] || destroy_hosts
}

# request HOST USER URL METHOD [BODY] prints the status of a request with the token that the user can see, if any.
request() {
  on "$1" "runuser -u $2 -- sh -c 'if [ -e $token_file ]; then cat $token_file; fi' |
    jq -r '\"Authorization: Bearer \" + .token' |
    curl -s -m 60 -o /dev/stderr -w '%{http_code}' -H @- --cacert /etc/controllers.pem -X $4 ${5:+--json '$5'} $3"
}
expect() { [ "$(request "${@:2}")" = "$1" ]; }
all_online() { on "$1" 'test "$(holdfast node list | grep -c Online)" = 4'; }
check_data() { on n4 'dd if="$(cat device)" iflag=direct bs=1M count=8 status=none | cmp - data'; }

install_packages() {
  create_hosts "${hosts[@]}"
  for n in "${hosts[@]}"; do on "$n" 'dpkg -i /mnt/old/holdfast-{satellite,client}_*.deb; useradd cinder'; done
  for n in "${controllers[@]}"; do on "$n" 'dpkg -i /mnt/old/holdfast-controller_*.deb'; done
  on n4 '/usr/share/linstor-server/bin/Satellite --version | grep "^Version: 1\."'
}

three_controllers() {
  on n1 "holdfast-controller member init $(address n1); systemctl enable --now linstor-controller"
  for n in n2 n3; do
    retry 60 on n1 "holdfast-controller member add $n $(address $n) >invitation"
    on n1 "ssh $n 'holdfast-controller member join && systemctl enable --now holdfast-controller' <invitation"
    retry 60 on n1 "holdfast-controller member list | grep -E '^$n +[^ ]+ *\$'"
  done
  for n in "${hosts[@]}"; do
    on "$n" "mkdir /srv/$n; systemctl enable --now linstor-satellite
      for c in n1 n2 n3; do ssh \$c sed '/END.CERT/q' /var/lib/holdfast-controller/https.pem; done >/etc/controllers.pem"
    on n2 "holdfast node create $n $(address "$n"); holdfast storage-pool create filethin $n files /srv/$n"
  done
  retry 60 all_online n3
  # Each LINSTOR unit name follows its service, whichever of the two was started or stopped.
  retry 10 on n2 'systemctl is-active linstor-controller'
  on n4 'systemctl stop holdfast-satellite; test "$(systemctl is-active linstor-satellite)" = inactive
    systemctl start holdfast-satellite'
  retry 10 on n4 'systemctl is-active linstor-satellite'
  retry 60 all_online n3
}

service_user_access() {
  local api n
  api=https://$(address n2):3371/v1
  retry 30 expect 401 n4 root "$api/nodes" GET
  expect 401 n4 cinder "$api/nodes" GET
  on n1 'holdfast platform setup openstack'
  for n in n1 n4; do
    retry 30 expect 200 $n cinder "$api/nodes" GET
    expect 403 $n cinder "$api/nodes/n3" DELETE
    expect 401 $n games "$api/nodes" GET
    on $n "runuser -u games -- test ! -e $token_file"
  done
  on n1 'runuser -u cinder -- test ! -r /var/lib/holdfast-controller/auth.json'
  expect 201 n4 cinder "$api/resource-groups" POST \
    '{"name":"vms","select_filter":{"place_count":1,"layer_stack":["STORAGE"],"node_name_list":["n4"]}}'
  expect 201 n4 cinder "$api/resource-groups/vms/spawn" POST '{"resource_definition_name":"vm","volume_sizes":[32768]}'
  on n4 'losetup -n -O NAME -j /srv/n4/vm_00000.img >device; head -c 8M /dev/urandom >data
    dd if=data of="$(cat device)" bs=1M conv=fsync,nocreat'
  for n in "${controllers[@]}"; do
    expect 200 n4 root "https://$n:3371/health" GET
    python_probe "$n" 302
  done
}

# python_probe CONTROLLER STATUS sends the first request of python-linstor.
python_probe() {
  on n4 "python3 -c 'import http.client as h; c = h.HTTPConnection(\"$1\", 3370)
c.request(\"GET\", \"/v1/controller/version\"); r = c.getresponse(); r.read(); assert r.status == $2, r.status'"
}

address_allow_list() {
  on n1 "holdfast platform setup cloudstack --address $(address n4)"
  for n in "${controllers[@]}"; do
    expect 200 n4 games "http://$n:3370/v1/nodes" GET
    expect 401 n3 games "http://$n:3370/v1/nodes" GET
  done
  on n1 'holdfast token delete "$(holdfast token list -p | awk "/cloudstack/ {print \$2}")"'
  expect 401 n4 games http://n1:3370/v1/nodes GET
}

# Each controller loses power in turn, so at least one of them is the leader.
failover() {
  for pair in n1:n2 n2:n3 n3:n1; do
    local failed=${pair%:*} survivor=${pair#*:}
    power_off "$failed"
    retry 90 expect 200 n4 cinder "https://$survivor:3371/v1/resource-definitions/vm" PUT \
      "{\"override_props\":{\"Aux/without-$failed\":\"yes\"}}"
    check_data
    power_on "$failed"
    retry 120 all_online "$failed"
  done
  on n3 'test "$(holdfast resource-definition list-properties vm | grep -c Aux/without-)" = 3'
}

upgrade() {
  local before
  before=$(on n4 "sha256sum $token_file")
  for n in "${hosts[@]}"; do
    on "$n" 'for p in $(dpkg-query -W -f "\${Package} " "holdfast-*"); do dpkg -i /mnt/new/"$p"_*.deb; done
      for pid in $(pgrep ^holdfast-); do test -e "$(readlink /proc/$pid/exe)"; done'
    retry 120 all_online n1
    check_data
  done
  [ "$(on n4 "sha256sum $token_file")" = "$before" ]
  expect 200 n4 cinder https://n1:3371/v1/resource-definitions/vm/volume-definitions/0 PUT '{"size_kib":65536}'
  on n4 'test "$(blockdev --getsize64 "$(cat device)")" = $((64 << 20))'
}

without_authentication() {
  for n in "${controllers[@]}"; do
    on "$n" 'sed -i "s/^# mode = .*/mode = \"open\"/" /etc/linstor/linstor.toml; systemctl restart linstor-controller'
    retry 120 all_online "$n"
  done
  for n in "${controllers[@]}"; do
    retry 30 on "$n" "test ! -e $token_file"
    expect 200 "$n" games "https://$n:3371/v1/nodes" GET
    python_probe "$n" 200
  done
}

removal() {
  for n in "${hosts[@]}"; do
    on "$n" 'dpkg --purge holdfast-controller holdfast-satellite holdfast-client
      test -z "$(pgrep ^holdfast-; find /etc/systemd /usr -name "holdfast*" -o -name "linstor*")"'
  done
  check_data
  for n in "${controllers[@]}"; do on "$n" 'dpkg -i /mnt/new/*.deb; systemctl start --no-block holdfast-controller'; done
  retry 120 on n1 'holdfast resource-definition list-properties vm | grep Aux/without-n3'
}

destroy_hosts
mkdir -p "$run"
exec 3>&1 >"$run/log" 2>&1
trap finish EXIT
for step in install_packages three_controllers service_user_access address_allow_list failover upgrade \
  without_authentication removal; do
  $step
  echo "ok   $step (${SECONDS} s)" >&3
done
