package zfs_test

import (
	"context"
	"flag"
	"maps"
	"os"
	"slices"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/plantest"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/zfs"
)

// The -update flag rewrites the golden files. plantest.CheckGolden looks it up by name.
var _ = flag.Bool("update", false, "rewrite golden files")

const (
	uuidA = "0c4ba6a1-b7bb-4a7b-9fd3-1f1c1a2b3c4d"
	uuidC = "22222222-b7bb-4a7b-9fd3-1f1c1a2b3c4d"
)

func propsFromPairs(kv []string) map[string]string {
	m := map[string]string{}
	for p := range slices.Chunk(kv, 2) {
		m[p[0]] = p[1]
	}
	return m
}

func thickPool(props ...string) provider.Pool {
	return provider.Pool{Name: "fat", Kind: v1.ProviderKindZfs, Backing: "tank", Props: propsFromPairs(props)}
}

func thinPool(props ...string) provider.Pool {
	return provider.Pool{Name: "slim", Kind: v1.ProviderKindZfsThin, Backing: "tank/home", Props: propsFromPairs(props)}
}

func vol(name, uuid string, sizeKiB int64, props ...string) provider.Volume {
	return provider.Volume{Name: name, UUID: uuid, SizeKiB: sizeKiB, Props: propsFromPairs(props)}
}

func readTestdata(t testing.TB, name string) string {
	t.Helper()
	b, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// recordedHost returns a host that replays the recorded output for the pool "tank".
func recordedHost(t testing.TB) *plantest.Host {
	return &plantest.Host{T: t, Responses: []plantest.Response{
		{
			Tool:   "zpool list",
			Stdout: readTestdata(t, "zpool-list.txt"),
		}, {Tool: "zfs list", Stdout: readTestdata(t, "zfs-list.txt")},
	}}
}

func scan(t testing.TB, h *plantest.Host, pools ...provider.Pool) provider.Observation {
	t.Helper()
	obs, err := zfs.New().Scan(context.Background(), h, pools)
	if err != nil {
		t.Fatal(err)
	}
	return obs
}

// findDevice returns a copy of a device from a scan, or nil if there is no such device.
func findDevice(obs provider.Observation, pool, name string) *provider.ObservedDevice {
	o, ok := obs.Devices[pool][name]
	if !ok {
		return nil
	}
	o.Notes = maps.Clone(o.Notes)
	return &o
}
