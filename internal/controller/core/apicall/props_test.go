package apicall

import "testing"

func TestResyncRateWarnings(t *testing.T) {
	for _, c := range []struct {
		lowest, highest string
		want            int
	}{{"400M", "1M", 1}, {"2048", "1m", 1}, {"1024", "1M", 0}, {"400M", "1G", 0}, {"1M", "0", 0}, {"1M", "", 0}} {
		props := map[string]string{
			"DrbdOptions/PeerDevice/c-min-rate": c.lowest, "DrbdOptions/PeerDevice/c-max-rate": c.highest}
		if got := resyncRateWarnings(props, props); len(got) != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
