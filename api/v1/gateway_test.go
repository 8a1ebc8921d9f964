package v1

import (
	"strings"
	"testing"
)

func TestNetworksThatCoverEverythingAreOpen(t *testing.T) {
	for list, want := range map[string]bool{
		"0.0.0.0/0":                         true,
		"0.0.0.0/1 128.0.0.0/1":             true,
		"192.0.0.0/2 1.2.3.4/1 128.0.0.0/2": true,
		"::/1 8000::/1 10.0.0.0/8":          true,
		"0.0.0.0/1 0.0.0.0/1":               false,
		"0.0.0.0/1 8000::/1":                false,
		"0.0.0.0/1 128.0.0.0/2":             false,
	} {
		if got := (GatewayTarget{AllowedIPs: strings.Fields(list)}).IsOpen(); got != want {
			t.Errorf("%s: IsOpen() = %v", list, got)
		}
	}
}
