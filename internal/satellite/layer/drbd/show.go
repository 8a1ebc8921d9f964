package drbd

import (
	"encoding/json"
	"fmt"
)

// RunningConfig is the part of a resource's configuration that is read from drbdsetup show --json.
type RunningConfig struct {
	// NodeID is -1 if it is not reported.
	NodeID int
	// Secret may only be used for comparison: the caller must not store or display it. It is empty for a
	// resource without peers.
	Secret string
	// TLS reports for the node ID of each peer whether its connection has the option tls.
	TLS map[int]bool
}

// ParseShow parses the output of drbdsetup show --json and returns the resources by name.
func ParseShow(data []byte) (map[string]RunningConfig, error) {
	var in []struct {
		Resource string `json:"resource"`
		Host     struct {
			NodeID *int `json:"node-id"`
		} `json:"_this_host"`
		Connections []struct {
			PeerID int `json:"_peer_node_id"`
			Net    struct {
				Secret string `json:"shared-secret"`
				TLS    bool   `json:"tls"`
			} `json:"net"`
		} `json:"connections"`
	}
	if err := json.Unmarshal(data, &in); err != nil {
		// Drop err, because its text may quote the input, including the secret.
		return nil, fmt.Errorf("drbdsetup show: the output is not the expected JSON")
	}
	out := map[string]RunningConfig{}
	for i := range in {
		s := RunningConfig{NodeID: -1, TLS: map[int]bool{}}
		if in[i].Host.NodeID != nil {
			s.NodeID = *in[i].Host.NodeID
		}
		for _, c := range in[i].Connections {
			s.TLS[c.PeerID] = c.Net.TLS
			if c.Net.Secret != "" {
				s.Secret = c.Net.Secret
			}
		}
		out[in[i].Resource] = s
	}
	return out, nil
}
