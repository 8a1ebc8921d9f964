//go:build linux

package drbdcompat

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	fakeAdm = `#!/bin/sh
setup=drbdsetup
case $1 in
--version) printf 'DRBD_KERNEL_VERSION=%s\nDRBDADM_VERSION=%s\n' $VERSIONS; exit ;;
--drbdsetup=*) setup=${1#*=} ;;
esac
$setup new-peer r 1 || { echo "$setup new-peer" >&2; exit 1; }
$setup connect r 1
`
	fakeSetup = `#!/bin/sh
[ "$1" != "$FAILING" ] || exit 10
[ "$1" = status ] || exec printf '%s;' "$*" >>"$LOG"
echo '[{"name": "r", "node-id": 0, "role": "Secondary", "connections":
  [{"peer-node-id": 1, "connection-state": "StandAlone", "peer_devices": [{"volume": 2}]}]}]'
`
)

func TestAdjust(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	for name, script := range map[string]string{"drbdadm": fakeAdm, "drbdsetup": fakeSetup} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for name, tc := range map[string]struct{ versions, failing, calls, problem string }{
		"old tools":      {"9.3.3 9.22.0", "", "new-peer r 1;off [{r 1 2}];connect r 1;", ""},
		"new tools":      {"9.3.3 9.32.0", "", "new-peer r 1;connect r 1;", ""},
		"old module":     {"9.2.19 9.22.0", "", "new-peer r 1;connect r 1;", ""},
		"option refused": {"9.3.3 9.22.0", "off", "new-peer r 1;", "cannot turn off"},
		"adjust fails":   {"9.3.3 9.22.0", "new-peer", "off [{r 1 2}];", "drbdsetup new-peer"},
		"connect fails":  {"9.3.3 9.22.0", "connect", "new-peer r 1;off [{r 1 2}];", "10"},
	} {
		t.Run(name, func(t *testing.T) {
			log := filepath.Join(t.TempDir(), "log")
			t.Setenv("LOG", log)
			t.Setenv("VERSIONS", tc.versions)
			t.Setenv("FAILING", tc.failing)
			h := &host{RealHost: oshost.New(), turnOff: func(ctx context.Context, devices []peerDevice) error {
				_, err := hostio.RunChecked(ctx, oshost.New(), hostio.Command("drbdsetup", "off", fmt.Sprint(devices)))
				return err
			}}
			_, err := hostio.RunChecked(t.Context(), h, hostio.Command("drbdadm", "adjust", "r"))
			if (err == nil) != (tc.problem == "") || !strings.Contains(fmt.Sprint(err), tc.problem) {
				t.Errorf("got the error %v, want %q", err, tc.problem)
			}
			if calls, err := os.ReadFile(log); string(calls) != tc.calls {
				t.Errorf("got the calls %q (%v), want %q", calls, err, tc.calls)
			}
		})
	}
}
