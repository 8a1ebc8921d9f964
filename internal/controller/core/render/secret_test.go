package render

import "testing"

func TestSecretsAreNotShown(t *testing.T) {
	props := map[string]string{
		"Aux/a":                         "1",
		"DrbdOptions/Net/shared-secret": "s",
		"Encryption/Passphrase":         "p",
		"SED/x":                         "k",
	}
	if got := Props(props); len(got) != 1 || got["Aux/a"] != "1" || len(props) != 4 {
		t.Errorf("got %v from %v", got, props)
	}
}
