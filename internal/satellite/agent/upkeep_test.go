package agent

import (
	"context"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func TestTrimSchedule(t *testing.T) {
	for days, want := range map[string]int{"": 4, "1": 28, "0": 0} {
		m, trims := simhost.NewMachine("n1"), map[string]int{}
		m.Register("fstrim", func(_ *simhost.Machine, c hostio.Cmd) hostio.Result {
			trims[c.Argv[1]]++
			return hostio.Result{}
		})
		volume := link.Volume{UUID: "u", Props: map[string]string{prop.KeyTrimInterval: days}}
		a := &Agent{cfg: Config{Host: mountedHost{m}},
			items: map[string]*workItem{"db": {spec: link.Resource{Name: "db", Volumes: []link.Volume{volume}}}},
			outbox: &outbox{resources: map[string]link.ResourceReport{
				"db": {Volumes: []link.VolumeReport{{DevicePath: "/dev/drbd1000"}}}}}}
		a.upkeep = &upkeep{agent: a}
		for hour := range int64(28 * 24) {
			from := time.Unix(1e9+hour*3600, 0)
			if err := a.upkeep.trim(t.Context(), a.upkeep.dueForTrim(from, from.Add(time.Hour))); err != nil {
				t.Fatal(err)
			}
		}
		if trims["/srv/my db"] != want || len(trims) > min(want, 1) {
			t.Errorf("interval %q: got %v, want %d", days, trims, want)
		}
	}
}

type mountedHost struct{ hostio.Host }

func (mountedHost) ReadFile(context.Context, string) ([]byte, error) {
	return []byte(`1 0 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
2 1 147:1000 / /readonly ro - ext4 /dev/drbd1000 rw
3 1 147:1000 / /srv/my\040db rw,relatime shared:2 - ext4 /dev/drbd1000 rw
4 1 147:1000 / /bind rw - ext4 /dev/drbd1000 rw
`), nil
}
