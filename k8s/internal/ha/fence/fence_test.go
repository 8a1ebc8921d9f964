package fence

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// States that the replicas of a volume report. The volume was in use on n1.
const (
	n1Unreachable = `{node_name: n1, layer_object: {drbd: {}}}`
	n1LostQuorum  = `{node_name: n1, state: {in_use: true, no_quorum: true, suspended: [quorum]}, ` +
		`layer_object: {drbd: ` +
		`{connections: {n2: {connected: false}, n3: {connected: false}}}}}`
	n1Writing = `{node_name: n1, state: {in_use: true}, layer_object: {drbd: {connections: {n2: ` +
		`{connected: false}}}}}`
	n1Attaching = `{node_name: n1, layer_object: {drbd: {}}}`
	n2Ready     = `{node_name: n2, state: {in_use: false}, layer_object: {drbd: {may_promote: true, connections: ` +
		`{n1: {connected: false}, n3: {connected: true}}}}}`
	n2Promoted = `{node_name: n2, state: {in_use: true}, layer_object: {drbd: {may_promote: false, connections: ` +
		`{n1: {connected: false}, n3: {connected: true}}}}}`
	n2NoQuorum = `{node_name: n2, state: {in_use: false, no_quorum: true}, layer_object: {drbd: {may_promote: ` +
		`false, connections: {n1: {connected: false}, n3: {connected: false}}}}}`
	n2Outdated = `{node_name: n2, state: {in_use: false}, layer_object: {drbd: {may_promote: false, connections: ` +
		`{n1: {connected: false}, n3: {connected: true}}}}}`
	n3Tiebreaker = `{node_name: n3, state: {in_use: false}, layer_object: {drbd: {connections: {n1: {connected: ` +
		`false}, n2: {connected: true}}}}}`
	n3ConnectedToBoth = `{node_name: n3, state: {in_use: false}, layer_object: {drbd: {connections: {n1: {connected: ` +
		`true}, n2: {connected: true}}}}}`
)

// TestCheckFenced covers the cases in which a failover is safe, and each condition that prevents it.
func TestCheckFenced(t *testing.T) {
	for name, tt := range map[string]struct {
		quorum, replicas, wantErr string
		online                    bool
	}{
		"node has failed":                  {"majority", n1Unreachable + "," + n2Ready + "," + n3Tiebreaker, "", false},
		"node is isolated and reports it":  {"majority", n1LostQuorum + "," + n2Ready + "," + n3Tiebreaker, "", true},
		"successor has already taken over": {"all", n1Unreachable + "," + n2Promoted + "," + n3Tiebreaker, "", false},
		"quorum is off": {"off", n1Unreachable + "," + n2Ready + "," + n3Tiebreaker,
			"quorum is not enabled", false},
		"unknown quorum": {"", n1Unreachable + "," + n2Ready + "," + n3Tiebreaker,
			"quorum is not enabled", false},
		"still connected to a third node": {"majority", n1Unreachable + "," + n2Ready + "," + n3ConnectedToBoth,
			"n3 is still connected", false},
		"possibly still writing": {"majority", n1Writing + "," + n2Ready, "n1 is online", true},
		"about to attach the volume": {"majority", n1Attaching + "," + n2Ready + "," + n3Tiebreaker,
			"n1 is online", true},
		"successor without quorum": {"majority", n1Unreachable + "," + n2NoQuorum, "n2 cannot use it", false},
		"successor with outdated data": {"majority", n1Unreachable + "," + n2Outdated + "," + n3Tiebreaker,
			"n2 cannot use it", false},
		"successor reports no state": {"majority", n1Unreachable + `,{node_name: n2, layer_object: {drbd: {}}}`,
			"no node reports", false},
		"not replicated":  {"majority", `{node_name: n1},{node_name: n2}`, "not replicated", false},
		"not on the node": {"majority", n2Ready, "not on node n1", false},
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
