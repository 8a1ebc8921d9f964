package drbdmetrics

import (
	"bytes"
	"strings"
	"testing"
)

// TestNamesAndUnits checks that the metrics have the names and units that drbd-reactor dashboards expect.
func TestNamesAndUnits(t *testing.T) {
	const events = `exists resource name:r0 role:Primary suspended:quorum may_promote:no promotion_score:10102
exists connection name:r0 peer-node-id:2 conn-name:n3 connection:Connecting role:Unknown congested:no ap-in-flight:8 rs-in-flight:0
exists device name:r0 volume:0 minor:1000 backing_dev:none disk:Diskless client:no quorum:no size:2048 read:0 written:3
exists peer-device name:r0 peer-node-id:2 conn-name:n3 volume:0 replication:Off out-of-sync:4
exists -
`
	got := string(Render(events,
		"DRBD_KERNEL_VERSION_CODE=0x090303\nDRBD_KERNEL_VERSION=9.3.3\nDRBDADM_VERSION=9.22.0\n", true))
	for want := range strings.Lines(`drbd_version{kmod="9.3.3",utils="9.22.0"} 1
drbd_resource_resources 1
drbd_resource_suspended{name="r0"} 1
drbd_resource_role{name="r0",drbd_resource_role="Primary"} 1
drbd_connection_state{name="r0",conn_name="n3",peer_node_id="2",drbd_connection_state="Connected"} 0
drbd_connection_apinflight_bytes{name="r0",conn_name="n3",peer_node_id="2"} 4096
drbd_peerdevice_outofsync_bytes{name="r0",conn_name="n3",peer_node_id="2",volume="0"} 4096
drbd_device_unintentionaldiskless{name="r0",volume="0",minor="1000"} 1
drbd_device_quorum{name="r0",volume="0",minor="1000"} 0
# TYPE drbd_device_written_bytes_total counter
drbd_device_written_bytes_total{name="r0",volume="0",minor="1000"} 3072
`) {
		if !strings.Contains(got, want) {
			t.Errorf("missing: %s", want)
		}
	}
	if bytes.Contains(Render(events, "", false), []byte("drbd_resource_role")) {
		t.Error("the per-state metric drbd_resource_role is rendered although the option enums is off")
	}
}
