package torture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// TestIOStatistics compares the statistics of the real daemons with fio's, and checks the metrics, the rules and the
// dashboard with promtool. It compares the totals, which unlike the rates do not depend on the load of the host.
func TestIOStatistics(t *testing.T) {
	if *duration == "" {
		t.Skip("run it with make torture")
	}
	tools.Need(t, "fio", "promtool")
	interruptible(t)
	bed, dir := startHost(t, *binaries, "sqlite")
	h := &host{t: t, dir: dir, address: hostAddress(), api: bed.API}
	for _, command := range []string{"resource-definition create db", "volume-definition create db 32M",
		"resource create n2 db --layer-list storage --storage-pool " + Pool} {
		h.check(bed.CLI(t.Context(), "", strings.Fields(command)...))
	}
	replicas, err := bed.API.Resources.View(t.Context())
	h.check(err)
	awaitIdle := func() {
		since := time.Now().UnixMilli()
		h.eventually("an idle sample", func(ctx context.Context) error {
			stats, err := bed.API.Monitoring.IO(ctx)
			if err != nil || stats.Timestamp < since || stats.Resources[0].Application == nil {
				return cmp.Or(err, errors.New("no sample"))
			}
			if stats.Resources[0].Application.IOPS() > 0 {
				return errors.New("busy")
			}
			return nil
		})
	}
	awaitIdle()
	h.must(`fio --name=x --filename=$1 --direct=1 --rw=randwrite --bs=16k --rate_iops=200 --io_size=$((2800*16))k`,
		replicas[0].Volumes[0].DevicePath)
	awaitIdle()
	metrics := h.scrape()
	for name, want := range map[string]float64{"operations": 2800, "bytes": 2800 << 14} {
		_, rest, _ := strings.Cut(metrics, "io_"+name+`_total{claim="",direction="write",resource="db"} `)
		var got float64
		if _, err := fmt.Sscan(rest, &got); err != nil || math.Abs(got/want-1) > 0.05 {
			t.Errorf("the metrics have %.0f %s, want %.0f", got, name, want)
		}
		t.Logf("%s: %.0f of %.0f", name, got, want)
	}
	h.check(errorOf(shell(t.Context(), `grep -E 'holdfast_(node|pool|resource)_' | promtool check metrics >&2`,
		[]byte(metrics))))
	h.checkDashboard()
}

func (h *host) scrape() string {
	token, err := os.ReadFile(h.dir + "/auth.json")
	h.check(err)
	req, err := http.NewRequest(http.MethodGet, fmt.Sprintf("http://%s:%d/metrics", h.address, apiPort), nil)
	h.check(err)
	req.Header.Set("Authorization", "Bearer "+client.ParseToken(token))
	resp, err := http.DefaultClient.Do(req)
	h.check(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	h.check(err)
	return string(text)
}

// checkDashboard turns the dashboard's queries into rules, and looks up all metrics in the generated reference.
func (h *host) checkDashboard() {
	h.must(`cd ../../packaging/monitoring
{ echo 'groups: [{name: dashboard, rules: ['
  sed -n 's/$__rate_interval/1m/g; s/.*\("expr": ".*"\).*/{record: x, \1},/p' dashboard.json; echo ']}]'; } >$1/rules.yml
promtool check rules --lint=none rules.yml $1/rules.yml >&2
for name in $(grep -ohE '(holdfast|linstor|drbd)_[a-z_]+' *); do
  grep -qw "${name%_bucket}" ../../docs/reference/metrics.md || { echo "unknown metric $name" >&2; exit 1; }
done`, h.dir)
}
