package recovery_test

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func TestTrashIsRecoveredWithItsIdentityAndKeys(t *testing.T) {
	run(t, func(c fixture) {
		old, _ := c.World().Definitions.Get("web")
		c.Must("DELETE", "/v1/resource-definitions/web/snapshots/snap", nil)
		c.Must("DELETE", "/v1/resource-definitions/web", nil)
		c.Spawn("safe", "web")
		c.loseDatabase(nodes()...)
		settle()
		c.Must("POST", recoveryPath, v1.RecoveryRequest{})
		c.unlock()
		c.Must("POST", "/v1/trash/web/restore", v1.TrashRestore{ResourceName: "old"})
		settle()
		c.ExpectData("old", "precious", "n1", "n2")
		if d, _ := c.World().Definitions.Get("old"); d.UUID != old.UUID || d.Group != old.Group {
			c.t.Errorf("restored %s in group %s, want %s in %s", d.UUID, d.Group, old.UUID, old.Group)
		}
	})
}
