package api

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

const spawnOneReplica = `{"resource_definition_name":"data","volume_sizes":[65536],"select_filter":{"place_count":1}}`

func TestCreationSucceedsOnlyWithADevice(t *testing.T) {
	for delay, wantsDevice := range map[time.Duration]bool{45 * time.Second: true, time.Hour: false} {
		var hangs atomic.Bool
		var release chan struct{}
		run(t, 1, func(e *env) {
			hangs.Store(true)
			defer time.AfterFunc(delay, func() { close(release) }).Stop()
			r := e.send("POST", "/v1/resource-groups/grp/spawn", spawnOneReplica)
			hasDevice := e.replicas("data")["n1"].Volumes[0].DevicePath != ""
			if hasDevice != wantsDevice || (r.status == http.StatusCreated) != wantsDevice {
				t.Errorf("with a delay of %s, the device exists: %t; response: %s", delay, hasDevice, r.body)
			}
		}, hangingHosts(&hangs, &release))
	}
}

func TestCreationOutlastsAReconnect(t *testing.T) {
	var hangs atomic.Bool
	var release chan struct{}
	run(t, 1, func(e *env) {
		hangs.Store(true)
		defer time.AfterFunc(5*time.Second, e.Node("n1").Disconnect).Stop()
		defer time.AfterFunc(10*time.Second, e.Node("n1").AllowConnections).Stop()
		defer time.AfterFunc(45*time.Second, func() { close(release) }).Stop()
		r := e.mustSend("POST", "/v1/resource-groups/grp/spawn", spawnOneReplica)
		if e.replicas("data")["n1"].Volumes[0].DevicePath == "" {
			t.Errorf("there is no device after %s", r.body)
		}
	}, hangingHosts(&hangs, &release))
}

// hangingHosts creates release inside the test's bubble.
func hangingHosts(hangs *atomic.Bool, release *chan struct{}) func(*env) {
	return func(e *env) {
		*release = make(chan struct{})
		e.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
			return &hangingHost{Host: h, hangs: hangs, release: *release}
		}
	}
}
