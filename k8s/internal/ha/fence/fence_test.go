package fence

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// States that the replicas of a volume report. The volume was in use on n1.
const (
	unreachable = `{node_name: n1, layer_object: {drbd: {}}}`
	isolated    = `{node_name: n1, state: {in_use: true, no_quorum: true, suspended: [quorum]}, layer_object: {drbd: ` +
		`{connections: {n2: {connected: false}, n3: {connected: false}}}}}`
	writing = `{node_name: n1, state: {in_use: true}, layer_object: {drbd: {connections: {n2: ` +
		`{connected: false}}}}}`
	attaching = `{node_name: n1, layer_object: {drbd: {}}}`
	ready     = `{node_name: n2, state: {in_use: false}, layer_object: {drbd: {may_promote: true, connections: ` +
		`{n1: {connected: false}, n3: {connected: true}}}}}`
	promoted = `{node_name: n2, state: {in_use: true}, layer_object: {drbd: {may_promote: false, connections: ` +
		`{n1: {connected: false}, n3: {connected: true}}}}}`
	noQuorum = `{node_name: n2, state: {in_use: false, no_quorum: true}, layer_object: {drbd: {may_promote: ` +
		`false, connections: {n1: {connected: false}, n3: {connected: false}}}}}`
	outdated = `{node_name: n2, state: {in_use: false}, layer_object: {drbd: {may_promote: false, connections: ` +
		`{n1: {connected: false}, n3: {connected: true}}}}}`
	tiebreaker = `{node_name: n3, state: {in_use: false}, layer_object: {drbd: {connections: {n1: {connected: ` +
		`false}, n2: {connected: true}}}}}`
	bridging = `{node_name: n3, state: {in_use: false}, layer_object: {drbd: {connections: {n1: {connected: ` +
		`true}, n2: {connected: true}}}}}`
)

// TestCheckFenced covers the cases in which a failover is safe, and each condition that prevents it.
func TestCheckFenced(t *testing.T) {
	for name, tt := range map[string]struct {
		quorum, replicas, wantErr string
		online                    bool
	}{
		"node has failed":                  {"majority", unreachable + "," + ready + "," + tiebreaker, "", false},
		"node is isolated and reports it":  {"majority", isolated + "," + ready + "," + tiebreaker, "", true},
		"successor has already taken over": {"all", unreachable + "," + promoted + "," + tiebreaker, "", false},
		"no quorum":                        {"off", unreachable + "," + ready + "," + tiebreaker, "no quorum", false},
		"unknown quorum":                   {"", unreachable + "," + ready + "," + tiebreaker, "no quorum", false},
		"still connected to a third node": {"majority", unreachable + "," + ready + "," + bridging,
			"n3 is still connected", false},
		"possibly still writing": {"majority", writing + "," + ready, "n1 is online", true},
		"about to attach the volume": {"majority", attaching + "," + ready + "," + tiebreaker,
			"n1 is online", true},
		"successor without quorum": {"majority", unreachable + "," + noQuorum, "n2 cannot use it", false},
		"successor with outdated data": {"majority", unreachable + "," + outdated + "," + tiebreaker,
			"n2 cannot use it", false},
		"successor reports no state": {"majority", unreachable + `,{node_name: n2, layer_object: {drbd: {}}}`,
			"no node reports", false},
		"not replicated":  {"majority", `{node_name: n1},{node_name: n2}`, "not replicated", false},
		"not on the node": {"majority", ready, "not on node n1", false},
	} {
		var replicas []v1.Resource
		if err := yaml.UnmarshalStrict([]byte("["+tt.replicas+"]"), &replicas); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		err := State{replicas, tt.quorum, tt.online}.CheckFenced("n1", "n2")
		if (err == nil) != (tt.wantErr == "") || (err != nil && !strings.Contains(err.Error(), tt.wantErr)) {
			t.Errorf("%s: got %v, want %q", name, err, tt.wantErr)
		}
	}
}
