// Package golinstor tests Holdfast with LINBIT's unmodified Go client.
package golinstor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/LINBIT/golinstor/client"

	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const gib = 1 << 20 // in KiB

// authenticatedCluster starts a three-node cluster that requires tokens. It returns the administrator's token
// and a function that creates a client for a token, configured through the environment as in production.
func authenticatedCluster(t *testing.T) (clientFor func(token string) *client.Client, root string) {
	t.Helper()
	c := cluster.New(t, nil)
	c.Network = simhost.NewNetwork()
	c.StartController()
	t.Cleanup(c.Close)
	for _, n := range []string{"n1", "n2", "n3"} {
		c.AddNode(n, 200*gib)
		c.Register(n)
	}
	root = c.Must("POST", "/v1/controller/auth/initialize-token-auth", struct{}{})[0].ObjRefs["token"]
	api := httptest.NewServer(c.Controller().API())
	t.Cleanup(api.Close)
	t.Setenv(client.ControllerUrlEnv, api.URL)
	return func(token string) *client.Client {
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, fmt.Appendf(nil, `{"token":%q}`, token), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Setenv(client.BearerTokenFileEnv, file)
		cl, err := client.NewClient(client.Log(nil))
		if err != nil {
			t.Fatal(err)
		}
		return cl
	}, root
}

// step is the result of one request. Later steps in a list depend on earlier ones.
type step struct {
	name string
	err  error
}

func must(t *testing.T, steps ...step) {
	t.Helper()
	for _, s := range steps {
		if s.err != nil {
			t.Errorf("%s: %v", s.name, s.err)
		}
	}
}

// TestVolumeLifecycle performs the operations of a typical provisioner and then deletes everything.
func TestVolumeLifecycle(t *testing.T) {
	clientFor, root := authenticatedCluster(t)
	c, ctx := clientFor(root), t.Context()
	must(t,
		step{"group", c.ResourceGroups.Create(ctx, client.ResourceGroup{
			Name:         "web",
			SelectFilter: client.AutoSelectFilter{PlaceCount: 2, StoragePool: "pool"},
		})},
		step{"volume group", c.ResourceGroups.CreateVolumeGroup(ctx, "web", client.VolumeGroup{})},
		step{"spawn", c.ResourceGroups.Spawn(ctx, "web", client.ResourceGroupSpawn{
			ResourceDefinitionName: "data",
			VolumeSizes:            []int64{65536},
		})},
		step{
			"grow", c.ResourceDefinitions.ModifyVolumeDefinition(ctx, "data", 0,
				client.VolumeDefinitionModify{SizeKib: 131072}),
		},
		step{"snapshot", c.Resources.CreateSnapshot(ctx, client.Snapshot{Name: "snap", ResourceName: "data"})},
		step{
			"clone", second(c.ResourceDefinitions.Clone(ctx, "data",
				client.ResourceDefinitionCloneRequest{Name: "copy"})),
		},
		step{
			"store", c.KeyValueStore.CreateOrModify(ctx, "kv",
				client.GenericPropsModify{OverrideProps: client.OverrideProps{"a": "b"}}),
		},
	)
	_, refused := c.ResourceDefinitions.Clone(ctx, "data", client.ResourceDefinitionCloneRequest{Name: "x!"})
	if !errors.As(refused, new(client.ApiCallError)) {
		t.Errorf("a refused clone returned %v", refused)
	}
	view, err := c.Resources.GetResourceView(ctx, &client.ListOpts{Resource: []string{"data"}})
	if err != nil || len(view) < 2 || view[0].Volumes[0].DevicePath == "" {
		t.Fatalf("the view has %+v, %v", view, err)
	}
	vd, err := c.ResourceDefinitions.GetVolumeDefinition(ctx, "data", 0)
	if err != nil || vd.SizeKib != 131072 {
		t.Errorf("the volume is %+v, %v", vd, err)
	}
	// Cancel the context instead of closing the stream, because the client's Close occasionally panics.
	streamCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	events, err := c.Events.DRBDPromotion(streamCtx, "current")
	if err != nil {
		t.Fatal(err)
	}
	if e := <-events.Events; e.ResourceName == "" || e.NodeName == "" {
		t.Errorf("the event is %+v", e)
	}
	must(t,
		step{"delete snapshot", c.Resources.DeleteSnapshot(ctx, "data", "snap")},
		step{"delete copy", c.ResourceDefinitions.Delete(ctx, "copy")},
		step{"delete", c.ResourceDefinitions.Delete(ctx, "data")},
		step{"delete store", c.KeyValueStore.Delete(ctx, "kv")},
		step{"delete group", c.ResourceGroups.Delete(ctx, "web")},
	)
	if _, err := c.ResourceDefinitions.Get(ctx, "data"); !errors.Is(err, client.NotFoundError) {
		t.Errorf("reading a deleted resource definition returned %v", err)
	}
}

// newToken creates a token with a role, which the client has no method for.
func newToken(t *testing.T, root, role string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost,
		os.Getenv(client.ControllerUrlEnv)+"/v1/controller/auth/token",
		strings.NewReader(fmt.Sprintf(`{"description":"test","role":%q}`, role)))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+root)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var rcs []client.ApiCallRc
	if err := json.NewDecoder(resp.Body).Decode(&rcs); err != nil || len(rcs) == 0 || rcs[0].ObjRefs["token"] == "" {
		t.Fatalf("no token: %+v, %v", rcs, err)
	}
	return rcs[0].ObjRefs["token"]
}

func second[T any](_ T, err error) error { return err }

// TestRoles checks that a denied request reaches the client as a LINSTOR API error.
func TestRoles(t *testing.T) {
	clientFor, root := authenticatedCluster(t)
	ctx := t.Context()
	change := func(c *client.Client) error {
		return c.Controller.Modify(ctx, client.GenericPropsModify{OverrideProps: client.OverrideProps{"Aux/x": "1"}})
	}
	define := func(c *client.Client) error {
		return c.ResourceDefinitions.Create(ctx,
			client.ResourceDefinitionCreate{ResourceDefinition: client.ResourceDefinition{Name: "mine"}})
	}
	for _, tt := range []struct {
		who, token                      string
		maySee, mayDefine, mayConfigure bool
	}{
		{"unknown token", "wrong", false, false, false},
		{"reader", newToken(t, root, "reader"), true, false, false},
		{"operator", newToken(t, root, "operator"), true, true, false},
		{"administrator", root, true, false, true}, // the definition already exists
	} {
		c := clientFor(tt.token)
		for what, got := range map[string]struct {
			may bool
			err error
		}{
			"see":       {tt.maySee, second(c.Nodes.GetAll(ctx))},
			"define":    {tt.mayDefine, define(c)},
			"configure": {tt.mayConfigure, change(c)},
		} {
			var refused client.ApiCallError
			if (got.err == nil) != got.may || (!got.may && !errors.As(got.err, &refused)) {
				t.Errorf("%s, %s: %v", tt.who, what, got.err)
			}
		}
	}
}
