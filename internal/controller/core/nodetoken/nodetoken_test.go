package nodetoken

import (
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func TestIsOfPreviousHost(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		created, replaced time.Duration
		want              bool
	}{
		"created before":                    {-2, -1, true},
		"created after":                     {-1, -2, false},
		"created while the clock was ahead": {time.Hour, -1, true},
		"created for a future replacement":  {time.Hour, time.Hour, false},
	} {
		token, node := &model.Token{Created: now.Add(c.created)}, &model.Node{HostReplacedAt: new(now.Add(c.replaced))}
		if got := isOfPreviousHost(token, node, now); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestTokensAreOptIn(t *testing.T) {
	for name, c := range map[string]struct {
		nodeToken, linstorSwitch string
		inKubernetes, want       bool
	}{
		"default installation":   {},
		"platform setup":         {nodeToken: "true", want: true},
		"LINSTOR's switch":       {linstorSwitch: "True", want: true},
		"disabled explicitly":    {nodeToken: "false", linstorSwitch: "True"},
		"switch, but Kubernetes": {linstorSwitch: "True", inKubernetes: true},
	} {
		tx := model.NewWorld().Begin(model.Env{})
		tx.SetAuthority(&model.Authority{Key: []byte("key")})
		tx.SetController(&model.Controller{Props: map[string]string{
			prop.KeyNodeToken: c.nodeToken, model.KeyTokenAuthentication: c.linstorSwitch}})
		tx.PutNode(&model.Node{Name: "n1", UUID: "u1", Type: model.NodeSatellite})
		Reconcile(tx, !c.inKubernetes)
		if got := Instruction(tx.World, "n1").Secret != ""; got != c.want {
			t.Errorf("%s: the node has a token: %v", name, got)
		}
	}
}
