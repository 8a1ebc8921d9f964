package prop

import (
	"strings"
	"testing"
)

// TestOversizedPropertiesCanShrink covers objects that were stored before the limits existed.
func TestOversizedPropertiesCanShrink(t *testing.T) {
	large := strings.Repeat("x", maxBytes)
	old := map[string]string{"Aux/a": large, "Aux/b": large, "Aux/c": "c"}
	change := map[string]string{"Aux/c": "d"}
	if _, _, err := Modify(ResourceDefinition, old, change, []string{"Aux/a"}, nil); err != nil {
		t.Errorf("cannot shrink: %v", err)
	}
	if _, _, err := Modify(ResourceDefinition, nil, old, nil, nil); err != nil {
		t.Errorf("cannot copy: %v", err)
	}
	if _, _, err := Modify(ResourceDefinition, old, map[string]string{"Aux/d": "d"}, nil, nil); err == nil {
		t.Error("the properties grew")
	}
}

func TestTenantKeysExist(t *testing.T) {
	for _, key := range TenantKeys() {
		if loadCatalog().byKey[key] == nil && !strings.HasSuffix(key, "/") {
			t.Errorf("%s is not a property", key)
		}
	}
}
