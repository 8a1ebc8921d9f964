package drbd

import (
	"encoding/json"
	"fmt"
)

// Shown is what drbdsetup show --json tells of a resource beside its state.
type Shown struct {
	// NodeID is −1 where it is not told.
	NodeID int
	// Secret is for comparing alone: the caller must not keep or show it. A resource
	// without peers has none.
	Secret string
}

// ParseShow reads the resources of drbdsetup show --json by name.
func ParseShow(data []byte) (map[string]Shown, error) {
	var in []struct {
		Resource string `json:"resource"`
		Host     struct {
			NodeID *int `json:"node-id"`
		} `json:"_this_host"`
		Connections []struct {
			Net struct {
				Secret string `json:"shared-secret"`
			} `json:"net"`
		} `json:"connections"`
	}
	if err := json.Unmarshal(data, &in); err != nil {
		// The text of the error may quote what it stumbled over.
		return nil, fmt.Errorf("drbdsetup show: the output is no JSON of the expected form")
	}
	out := map[string]Shown{}
	for i := range in {
		s := Shown{NodeID: -1}
		if in[i].Host.NodeID != nil {
			s.NodeID = *in[i].Host.NodeID
		}
		for _, c := range in[i].Connections {
			if c.Net.Secret != "" {
				s.Secret = c.Net.Secret
			}
		}
		out[in[i].Resource] = s
	}
	return out, nil
}
