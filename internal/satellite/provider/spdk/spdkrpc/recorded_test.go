package spdkrpc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	driver "github.com/holdfast-storage/holdfast/internal/satellite/provider/spdk"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var record = flag.Bool("record", false,
	"record the responses of the local SPDK target, which needs an empty store lvs0 of at least 64 MiB")

// transcript contains requests and the responses of SPDK 23.05 on alternating lines.
const transcript = "testdata/life.jsonl"

// startProxy simulates SPDK's HTTP proxy. It expects the recorded requests in order.
func startProxy(t *testing.T) *httptest.Server {
	data, _ := os.ReadFile(transcript)
	var mu sync.Mutex
	remaining, recorded := bytes.NewBuffer(data), &bytes.Buffer{}
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if _, password, _ := r.BasicAuth(); password != "hush" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		request, _ := io.ReadAll(r.Body)
		want, _ := remaining.ReadBytes('\n')
		var response json.RawMessage
		response, _ = remaining.ReadBytes('\n')
		if *record {
			conn, err := sendLocal(r.Context(), request)
			if err != nil || json.NewDecoder(conn).Decode(&response) != nil {
				t.Errorf("SPDK does not respond: %v", err)
			}
			fmt.Fprintf(recorded, "%s\n%s\n", request, response)
		} else if !bytes.Equal(request, bytes.TrimSpace(want)) {
			t.Errorf("got  %s\nwant %s", request, want)
		}
		_, _ = w.Write(response)
	}))
	t.Cleanup(func() {
		srv.Close()
		if *record && os.WriteFile(transcript, recorded.Bytes(), 0o644) != nil {
			t.Error("cannot write the transcript")
		}
	})
	return srv
}

// inProcessHost runs the provider's commands without starting a process.
type inProcessHost struct{ hostio.Host }

func (inProcessHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	var out bytes.Buffer
	if err := RunCommand(ctx, c.Argv[2:], bytes.NewReader(c.Stdin), &out); err != nil {
		return hostio.Result{ExitCode: 1, Stderr: []byte(err.Error())}, ctx.Err()
	}
	return hostio.Result{Stdout: out.Bytes()}, nil
}

// converge plans and executes steps until there is nothing left to do. A size of 0 deletes the volume.
func converge(ctx context.Context, pool provider.Pool, want provider.Volume) error {
	for range 2 {
		obs, err := driver.New().Scan(ctx, inProcessHost{}, []provider.Pool{pool})
		if err != nil {
			return err
		}
		var have *provider.ObservedDevice
		if found, ok := obs.Devices[pool.Name][want.UUID]; ok {
			have = &found
		}
		steps, err := driver.New().Plan(pool, obs.Pools[pool.Name], want, have)
		if want.SizeKiB == 0 {
			steps, err = driver.New().PlanDelete(pool, want, have)
		}
		if err != nil || len(steps) == 0 {
			return err
		}
		for _, s := range steps {
			if err := provider.Execute(ctx, inProcessHost{}, s); err != nil {
				return err
			}
		}
	}
	return errors.New("the plan does not converge")
}

// TestVolumeLifecycle creates, exports, grows and deletes two volumes with names of the maximum length.
func TestVolumeLifecycle(t *testing.T) {
	const prefix = "StorDriver/RemoteSpdk/"
	host, number, _ := net.SplitHostPort(startProxy(t).Listener.Addr().String())
	t.Setenv("SPDK_PASSWORD", "hush")
	t.Setenv("SPDK_WRONG", "loud")
	t.Setenv("MASTER_PASSPHRASE", "hush")
	for _, s := range []struct {
		volume                             int
		mib                                int64
		identity, store, variable, wantErr string
	}{
		{
			mib:      8,
			variable: "SPDK_WRONG",
			wantErr:  "401",
		}, {mib: 8, variable: "MASTER_PASSPHRASE", wantErr: "does not contain SPDK"},
		{mib: 8, store: "absent", wantErr: "No such device"}, {mib: 1 << 20, wantErr: "does not have enough space"},
		{mib: 5}, {volume: 1, mib: 4, identity: "stranger", wantErr: "foreign serial"}, {volume: 1, mib: 4},
		{mib: 16}, {mib: 4}, {}, {volume: 1},
	} {
		pool := provider.Pool{
			Name:    "fast",
			Kind:    v1.ProviderKindRemoteSpdk,
			Backing: cmp.Or(s.store, "lvs0"),
			Props: map[string]string{
				prefix + "ApiHost":         host,
				prefix + "ApiPort":         number,
				prefix + "UserPasswordEnv": cmp.Or(s.variable, "SPDK_PASSWORD"),
			},
		}
		fabric := &link.NVMe{
			Subsystem: "nqn.2018-02.linbit.linstor:r",
			Transport: "tcp",
			Address:   "127.0.0.1",
			Port:      14420,
			Identity:  s.identity,
		}
		err := converge(t.Context(), pool, provider.Volume{
			Name:    fmt.Sprintf("%s_%05d", strings.Repeat("r", 48), s.volume),
			SizeKiB: s.mib << 10,
			UUID:    fmt.Sprintf("00000000-0000-4000-8000-%012d", s.volume),
			Export:  &provider.Export{NVMe: fabric, Volume: s.volume},
		})
		if (err != nil) != (s.wantErr != "") || !strings.Contains(fmt.Sprint(err), s.wantErr) {
			t.Fatalf("%+v: %v", s, err)
		}
	}
}
