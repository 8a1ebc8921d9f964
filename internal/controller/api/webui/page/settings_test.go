package page

import (
	"slices"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// TestSettingsListAllowedAddresses checks that access without a secret is not hidden from administrators.
func TestSettingsListAllowedAddresses(t *testing.T) {
	var s Settings
	s.AddAPIData([]v1.AuthToken{
		{ID: 1, Description: "satellite:n1"},
		{ID: 2, IpFilter: "10.0.0.5", AddressOnly: true},
		{ID: 3, IpFilter: "10.0.0.6", AddressOnly: true, DeletedAt: "2026-01-01T00:00:00Z"},
	}, true, v1.ControllerConfig{})
	if want := []Token{{ID: 2, Address: "10.0.0.5", AddressOnly: true}}; !slices.Equal(s.Tokens, want) {
		t.Errorf("tokens = %+v, want %+v", s.Tokens, want)
	}
}
