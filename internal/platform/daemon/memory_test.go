package daemon

import (
	"io/fs"
	"testing"
)

func TestMemoryLimit(t *testing.T) {
	for name, tt := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"none": {map[string]string{
			"/proc/self/cgroup": "0::/system.slice/x.service\n",
			"/sys/fs/cgroup/system.slice/x.service/memory.max": "max\n",
		}, 0},
		"container": {map[string]string{
			"/proc/self/cgroup":         "0::/\n",
			"/sys/fs/cgroup/memory.max": "536870912\n",
		}, 512 << 20},
		"service": {map[string]string{
			"/proc/self/cgroup": "0::/system.slice/x.service\n",
			"/sys/fs/cgroup/system.slice/x.service/memory.max": "2000\n",
			"/sys/fs/cgroup/system.slice/memory.max":           "1000\n",
		}, 1000},
		"cgroup v1": {map[string]string{"/sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n"}, 0},
	} {
		got := memoryLimit(func(file string) ([]byte, error) {
			if text, ok := tt.files[file]; ok {
				return []byte(text), nil
			}
			return nil, fs.ErrNotExist
		})
		if got != tt.want {
			t.Errorf("%s: %d, want %d", name, got, tt.want)
		}
	}
}
