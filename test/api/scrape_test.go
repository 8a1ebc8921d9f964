package api

import (
	"strings"
	"testing"
)

func TestScrapeTargetWithIPv6(t *testing.T) {
	run(t, 0, func(e *env) {
		e.mustSend("POST", "/v1/nodes",
			`{"name":"v6","type":"SATELLITE","net_interfaces":[{"name":"default","address":"2001:db8::1",`+
				`"satellite_port":3366,"satellite_encryption_type":"PLAIN"}]}`)
		got := string(e.mustSend("GET", "/metrics/scrape-target", "").body)
		if !strings.Contains(got, "[2001:db8::1]:9942") {
			t.Errorf("targets = %s", got)
		}
	})
}
