package server

import (
	"encoding/json"
	"strings"
	"testing"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
)

// TestWithoutSecrets checks that the stored set has no passphrases or keys, and that the agent's set keeps
// them.
func TestWithoutSecrets(t *testing.T) {
	original := wire.Set{
		Pools: []wire.Pool{{Name: "cloud", Remote: &wire.Remote{SecretKey: "hushest"}}},
		Resources: []wire.Resource{
			{Name: "plain", Fingerprint: "f1", Volumes: []wire.Volume{{Number: 0}}},
			{
				Name:        "hidden",
				Fingerprint: "f2",
				Volumes: []wire.Volume{{
					Number: 0,
					LUKS:   &wire.LUKS{Passphrase: "hush", Previous: "hushed", ChangeToken: "m", VolumeKey: []byte{1}},
				}},
			},
		},
	}
	stored := withoutSecrets(original)
	data, err := json.Marshal(stored)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(data), "hush") || strings.Contains(string(data), "volume_key") {
		t.Errorf("the stored set contains a secret: %s", data)
	}
	luks := original.Resources[1].Volumes[0].LUKS
	hasPassphrases := luks.Passphrase == "hush" && luks.Previous == "hushed"
	if !hasPassphrases || original.Resources[1].Fingerprint != "f2" || original.Pools[0].Remote == nil {
		t.Errorf("the agent's set was modified: %+v", original)
	}
	if stored.Resources[0].Fingerprint != "f1" || stored.Resources[1].Fingerprint != "" ||
		stored.Resources[1].Volumes[0].LUKS.ChangeToken != "m" {
		t.Errorf("stored set: %+v", stored)
	}
}
