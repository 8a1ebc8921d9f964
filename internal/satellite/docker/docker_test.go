package docker_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/satellite/docker"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// host is a simulated host that supports mount and umount.
type host struct {
	*simhost.Machine
	mounts map[string]string
	// symlinks holds the paths that are symbolic links.
	symlinks map[string]bool
}

func (h host) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	last := c.Argv[len(c.Argv)-1]
	var err error
	switch c.Argv[0] {
	case "mount":
		device := c.Argv[len(c.Argv)-2]
		if err = h.Mount(device, last); err == nil {
			h.mounts[last] = device
		}
	case "test":
		if h.symlinks[last] {
			return hostio.Result{ExitCode: 1}, nil
		}
	case "umount":
		err = h.Release(h.mounts[last])
		delete(h.mounts, last)
	}
	if err != nil {
		return hostio.Result{ExitCode: 32, Stderr: []byte(err.Error())}, nil
	}
	return hostio.Result{}, nil
}

func (h host) ReadFile(ctx context.Context, path string) ([]byte, error) {
	if path != "/proc/self/mounts" {
		return h.Machine.ReadFile(ctx, path)
	}
	var out []byte
	for dir, device := range h.mounts {
		out = fmt.Appendf(out, "%s %s ext4 rw 0 0\n", device, dir)
	}
	return out, nil
}

// directTransport is a RoundTripper that calls the controller directly.
type directTransport struct{ c *cluster.Cluster }

func (a directTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	in := r.Clone(r.Context())
	in.RequestURI, in.RemoteAddr = r.URL.RequestURI(), "192.0.2.2:1234"
	if in.Body == nil {
		in.Body = http.NoBody
	}
	w := httptest.NewRecorder()
	a.c.Controller().API().ServeHTTP(w, in)
	return w.Result(), nil
}

// daemon simulates the Docker daemon of one host.
type daemon struct {
	t    *testing.T
	h    http.Handler
	host host
}

func newDaemon(t *testing.T, c *cluster.Cluster, node string, groups ...string) daemon {
	t.Helper()
	m := c.Node(node).Machine
	m.MakeDir("/run/volumes")
	apiClient, err := client.New(client.Config{Transport: directTransport{c}, Timeout: -1})
	if err != nil {
		t.Fatal(err)
	}
	h := host{m, map[string]string{}, map[string]bool{}}
	d := docker.New(docker.Config{
		Groups: groups,
		API:    apiClient,
		Host:   h,
		Node:   node,
		Root:   "/run/volumes",
		Log:    slog.New(slog.DiscardHandler),
	})
	return daemon{t, d.Handler(), h}
}

// call sends a request and returns the response body.
func (d daemon) call(method, body string) string {
	d.t.Helper()
	w := httptest.NewRecorder()
	d.h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/"+method, strings.NewReader(body)))
	text, _ := io.ReadAll(w.Body)
	var out bytes.Buffer
	if err := json.Compact(&out, text); err != nil {
		d.t.Fatalf("%s returned %q", method, text)
	}
	return out.String()
}

func (d daemon) expect(method, body, want string) {
	d.t.Helper()
	if got := d.call(method, body); !strings.Contains(got, want) || (want == "{}" && got != want) {
		d.t.Errorf("%s %s returned %s, want %s", method, body, got, want)
	}
}

// TestVolumeFollowsItsContainer uses a volume in two containers on one host, then in a container on another
// host, and then deletes it.
func TestVolumeFollowsItsContainer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := cluster.New(t, nil)
		defer c.Close()
		c.Network = simhost.NewNetwork()
		for _, n := range []string{"n1", "n2", "n3"} {
			c.AddNode(n, 64<<20)
		}
		c.StartController()
		for _, n := range []string{"n1", "n2", "n3"} {
			c.Register(n)
		}
		c.Must("POST", "/v1/resource-definitions",
			v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "others"}})
		first, second := newDaemon(t, c, "n1"), newDaemon(t, c, "n3")

		first.expect("Plugin.Activate", "", `"VolumeDriver"`)
		first.expect("VolumeDriver.Create", `{"Name":"web","Opts":{"size":"200","nodes":"n1,n2"}}`, "{}")
		first.expect("VolumeDriver.Create", `{"Name":"web"}`, "{}")
		if vols := cluster.Get[[]v1.VolumeDefinition](c,
			"/v1/resource-definitions/web/volume-definitions"); len(vols) != 1 || vols[0].SizeKiB != 200<<10 {
			t.Errorf("size without a unit: %+v", vols)
		}
		time.Sleep(time.Minute)
		for _, id := range []string{"a", "b"} {
			first.expect("VolumeDriver.Mount", `{"Name":"web","ID":"`+id+`"}`, `"/run/volumes/web/data"`)
		}
		time.Sleep(time.Minute)
		second.expect("VolumeDriver.Mount", `{"Name":"web","ID":"c"}`, "in use on node n1")
		first.expect("VolumeDriver.Unmount", `{"Name":"web","ID":"a"}`, "{}")
		first.expect("VolumeDriver.Get", `{"Name":"web"}`, `"Mountpoint":"/run/volumes/web/data"`)
		first.expect("VolumeDriver.Unmount", `{"Name":"web","ID":"b"}`, "{}")
		time.Sleep(time.Minute)
		second.expect("VolumeDriver.Mount", `{"Name":"web","ID":"c"}`, `"/run/volumes/web/data"`)
		second.expect("VolumeDriver.Unmount", `{"Name":"web","ID":"c"}`, "{}")
		time.Sleep(time.Minute)

		first.expect("VolumeDriver.List", "{}", `{"Volumes":[{"Name":"web","Status":{"resource":"web"}}]}`)
		first.expect("VolumeDriver.Remove", `{"Name":"others"}`, "is not a Docker volume")
		first.expect("VolumeDriver.Remove", `{"Name":"web"}`, "{}")
		first.expect("VolumeDriver.Get", `{"Name":"web"}`, "no such volume")
	})
}

// TestBadOptions checks that a failed Create leaves nothing behind.
func TestBadOptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := cluster.New(t, nil)
		defer c.Close()
		c.Network = simhost.NewNetwork()
		c.AddNode("n1", 1<<20)
		c.StartController()
		c.Register("n1")
		d := newDaemon(t, c, "n1")
		for opts, want := range map[string]string{
			`{"size":"many"}`:       "option size",
			`{"fs":"ntfs"}`:         "option fs",
			`{"replicas":"0"}`:      "option replicas",
			`{"colour":"red"}`:      "unknown option",
			`{"replicas":"3"}`:      "node",
			`{"nodes":"elsewhere"}`: "elsewhere",
		} {
			d.expect("VolumeDriver.Create", `{"Name":"web","Opts":`+opts+`}`, want)
		}
		d.expect("VolumeDriver.Create", `{"Name":"web","Opts":{"mountopts":"noatime,X-mount.subdir=a"}}`,
			"option mountopts")
		long := strings.Repeat("0123456789abcdef", 4)
		d.expect("VolumeDriver.Create", `{"Name":"`+long+`","Opts":{"replicas":"1"}}`, "{}")
		d.expect("VolumeDriver.List", "{}", `"Name":"`+long+`"`)
		if definitions := cluster.Get[[]v1.ResourceDefinition](c, "/v1/resource-definitions"); len(definitions) != 1 {
			t.Errorf("definitions: %+v", definitions)
		}
	})
}

// TestNamesAndDeletion checks that names that differ only in case are different volumes. It also checks that
// a volume in use is not deleted, either immediately or after its containers stop.
func TestNamesAndDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := cluster.New(t, nil)
		defer c.Close()
		c.Network = simhost.NewNetwork()
		c.AddNode("n1", 64<<20)
		c.StartController()
		c.Register("n1")
		d := newDaemon(t, c, "n1")
		for _, name := range []string{"Case", "case", "CASE"} {
			d.expect("VolumeDriver.Create", `{"Name":"`+name+`","Opts":{"replicas":"1"}}`, "{}")
		}
		time.Sleep(time.Minute)
		d.expect("VolumeDriver.Mount", `{"Name":"case","ID":"a"}`, `/data"`)
		d.expect("VolumeDriver.Remove", `{"Name":"case"}`, "in use on node n1")
		d.expect("VolumeDriver.Remove", `{"Name":"CASE"}`, "{}")
		time.Sleep(time.Minute)
		d.expect("VolumeDriver.Mount", `{"Name":"case","ID":"b"}`, `/data"`)
		for _, id := range []string{"a", "b"} {
			d.expect("VolumeDriver.Unmount", `{"Name":"case","ID":"`+id+`"}`, "{}")
		}
		time.Sleep(time.Minute)
		for _, name := range []string{"Case", "case"} {
			d.expect("VolumeDriver.Get", `{"Name":"`+name+`"}`, `"Name":"`+name+`"`)
		}
		d.expect("VolumeDriver.Get", `{"Name":"CASE"}`, "no such volume")
	})
}

// TestUntrustedVolumes checks that neither the tenant of another group, nor the properties or the content of a
// volume, can make the driver give a container access to something else than its volume.
func TestUntrustedVolumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := cluster.New(t, nil)
		defer c.Close()
		c.Network = simhost.NewNetwork()
		c.AddNode("n1", 64<<20)
		c.StartController()
		c.Register("n1")
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "shop"})
		d, shop := newDaemon(t, c, "n1"), newDaemon(t, c, "n1", "SHOP")
		shop.expect("VolumeDriver.Create", `{"Name":"planted","Opts":{"replicas":"1"}}`, "{}")
		for _, method := range []string{"Create", "Mount", "Remove"} {
			d.expect("VolumeDriver."+method, `{"Name":"planted"}`, "belongs to resource group shop")
		}
		d.expect("VolumeDriver.List", "{}", "{}")
		time.Sleep(time.Minute)

		const mount, options = `{"Name":"planted","ID":"a"}`, "Aux/docker-volume-mountopts"
		set := func(value string) {
			c.Must("PUT", "/v1/resource-definitions/planted",
				v1.ResourceDefinitionModify{OverrideProps: map[string]string{options: value}})
		}
		for _, bad := range []string{"ro", "X-mount.mode=4777", "noatime,journal_path=/dev/sda", "errors=panic",
			"helper=x", `context="a,bind"`} {
			set(bad)
			shop.expect("VolumeDriver.Mount", mount, "option mountopts")
		}
		set(`noatime,errors=remount-ro,context="system_u:object_r:container_file_t:s0:c1,c2"`)
		shop.host.symlinks["/run/volumes/planted/data"] = true
		shop.expect("VolumeDriver.Mount", mount, "symbolic link")
		if len(shop.host.mounts) > 0 {
			t.Errorf("a rejected volume is still mounted: %v", shop.host.mounts)
		}
		clear(shop.host.symlinks)
		shop.expect("VolumeDriver.Mount", mount, `"/run/volumes/planted/data"`)
	})
}
