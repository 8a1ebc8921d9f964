package class

import (
	"fmt"
	"strings"
	"testing"
)

func TestSecretWithMisnamedKey(t *testing.T) {
	key := strings.Repeat("a1", 32) + "\n"
	for _, tt := range []struct {
		data map[string]string
		want string
	}{
		{map[string]string{"encryption_key": "x"}, "unknown key encryption_key"},
		{map[string]string{"backup.key": key}, "unknown key backup.key"},
		{map[string]string{"key": "# created\nAGE-SECRET-KEY-PQ-1ABC\n"}, "unknown key key"},
		{map[string]string{"encryption-key": key, "encryption-key.old": key}, "<nil>"},
		{map[string]string{"secret-key": key, "AWS_SECRET_ACCESS_KEY": key, "region": "eu"}, "<nil>"},
	} {
		if got := fmt.Sprint(new(SnapshotClass).SetSecret(tt.data)); !strings.Contains(got, tt.want) {
			t.Errorf("%v: got %s, want %s", tt.data, got, tt.want)
		}
	}
}

func TestSecretFromFiles(t *testing.T) {
	var c SnapshotClass
	err := c.SetSecret(map[string]string{"access-key": "admin\n", "secret-key": "hush\r\n", "passphrase": "as is\n"})
	if err != nil || c.Remote.AccessKey != "admin" || c.Remote.SecretKey != "hush" || c.Target.Passphrase != "as is\n" {
		t.Errorf("got %+v, %v", c, err)
	}
}

func TestMistypedPrefix(t *testing.T) {
	for key, want := range map[string]string{
		"linstor.csi.linbit.co/encryption":     "would not be encrypted",
		"linstor.csi.linbit.co/encrypt":        "would not be encrypted",
		"backup.example.com/encrypt":           "[] <nil>",
		"csi.example.com/autoPlace":            "prefix is unknown",
		"drbdoptions/Net/protocol":             "prefix is unknown",
		"property.linstor.linbit.com/Aux/tier": "prefix is unknown",
		"csi.storage.k8s.io/fstype":            "[] <nil>",
	} {
		c, err := Parse(Config{}, map[string]string{key: "true"})
		if got := fmt.Sprint(c.Ineffective("ext4"), err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", key, got, want)
		}
	}
}
