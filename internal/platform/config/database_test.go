package config

import (
	"strings"
	"testing"
)

func TestDatabaseURLsFromUsersGuide(t *testing.T) {
	for name, tc := range map[string]struct {
		file    string
		remote  bool
		shown   string
		wantErr string
	}{
		"default": {"", false, "sqlite:/var/lib/holdfast/holdfast.db", ""},
		"LINSTOR's embedded database": {`connection_url = "jdbc:h2:/var/lib/linstor/linstordb"`, false,
			"sqlite:/var/lib/holdfast/holdfast.db", ""},
		"PostgreSQL": {
			"user = \"linstor\"\npassword = \"linstor\"\nconnection_url = \"jdbc:postgresql://localhost/linstor\"",
			true, "jdbc:postgresql://localhost/linstor", "",
		},
		"MariaDB": {
			`connection_url = "jdbc:mariadb://localhost/LINSTOR?createDatabaseIfNotExist=true"`, true,
			"jdbc:mariadb://localhost/LINSTOR", "",
		},
		"etcd": {`connection_url = "etcd://etcdhost1:2379,etcdhost2:2379,etcdhost3:2379"`, true,
			"etcd://etcdhost1:2379,etcdhost2:2379,etcdhost3:2379", ""},
		"password in URL": {`connection_url = "jdbc:mysql://me:hush@db/x?password=hush"`, true,
			"jdbc:mysql://db/x", ""},
		"typo": {`connection_url = "jdbc:postgres://localhost/linstor"`, false, "",
			"db.connection_url: unsupported database type"},
		"certificate without key": {`client_certificate = "client.pem"`, false, "", "requires its key"},
	} {
		t.Run(name, func(t *testing.T) {
			c, err := LoadController(input(controllerFile, "[db]\n"+tc.file, nil))
			if tc.wantErr != "" {
				if err == nil || !strings.Contains(err.Error(), tc.wantErr) {
					t.Fatalf("got %v, want %q", err, tc.wantErr)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if shown := c.Settings().DB.ConnectionURL; c.DB.IsRemote() != tc.remote || shown != tc.shown {
				t.Errorf("remote = %v, URL = %q", c.DB.IsRemote(), shown)
			}
		})
	}
}
