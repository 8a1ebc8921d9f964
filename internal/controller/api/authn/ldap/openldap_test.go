package ldap_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	goldap "github.com/go-ldap/ldap/v3"

	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authn/ldap"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/test/dbserver"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const slapdConfig = `include /etc/ldap/schema/core.schema
modulepath /usr/lib/ldap
moduleload back_mdb.so
moduleload memberof.so
database mdb
suffix dc=example
rootdn cn=root,dc=example
rootpw root
directory %s
dbnosync
overlay memberof
`

// startOpenLDAP starts an empty server, and returns its URI and a connection of its administrator.
func startOpenLDAP(t *testing.T) (uri string, admin *goldap.Conn) {
	tools.Need(t, "slapd")
	dir := t.TempDir()
	uri = "ldap://" + dbserver.FreeAddr(t)
	config := filepath.Join(dir, "slapd.conf")
	if err := os.WriteFile(config, fmt.Appendf(nil, slapdConfig, dir), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "slapd", "-d", "0", "-f", config, "-h", uri)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	retry := shipping.RetryPolicy{MaxAttempts: 600, InitialDelay: time.Millisecond, MaxDelay: 100 * time.Millisecond}
	err := retry.Do(t.Context(), func() (err error) {
		admin, err = goldap.DialURL(uri)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = admin.Close() })
	if err := admin.Bind("cn=root,dc=example", "root"); err != nil {
		t.Fatal(err)
	}
	return uri, admin
}

// addEntry adds an entry with attributes of the form NAME:VALUE+VALUE.
func addEntry(t *testing.T, admin *goldap.Conn, dn string, attributes ...string) {
	t.Helper()
	request := goldap.NewAddRequest(dn, nil)
	for _, a := range attributes {
		name, values, _ := strings.Cut(a, ":")
		request.Attribute(name, strings.Split(values, "+"))
	}
	if err := admin.Add(request); err != nil {
		t.Fatalf("%s: %v", dn, err)
	}
}

func TestGroupsInOpenLDAP(t *testing.T) {
	uri, admin := startOpenLDAP(t)
	addEntry(t, admin, "dc=example", "objectClass:dcObject+organization", "o:example")
	addEntry(t, admin, "ou=lists,dc=example", "objectClass:organizationalUnit")
	groupOf := map[string]string{"bob": "cn=Staff", "erin": "cn=staff,ou=lists", "zoe": `cn=Bü\, EMEA`}
	for user, group := range groupOf {
		dn := "uid=" + user + ",dc=example"
		addEntry(t, admin, dn, "objectClass:person+uidObject", "cn:x", "sn:x", "userPassword:right")
		addEntry(t, admin, group+",dc=example", "objectClass:groupOfNames", "member:"+dn)
	}
	d := ldap.New(ldap.Config{URI: uri, DN: "uid={user},dc=example"})
	memberOf := map[string]string{"staff": "bob", "CN=staff, OU=lists, DC=example": "erin", "Bü, EMEA": "zoe"}
	for user := range groupOf {
		groups, err := d.Authenticate(t.Context(), user, "right")
		if err != nil {
			t.Fatal(err)
		}
		for name, member := range memberOf {
			dn, err := ldap.GroupDN(name, "dc=example")
			isMember := slices.ContainsFunc(groups, func(g string) bool { return strings.EqualFold(g, dn) })
			if err != nil || isMember != (user == member) {
				t.Errorf("%s has the groups %q; %q is %q, %v", user, groups, name, dn, err)
			}
		}
	}
	for user, password := range map[string]string{"bob": "wrong", " bob": "right", "*": "right", "erin": ""} {
		if _, err := d.Authenticate(t.Context(), user, password); !errors.Is(err, authn.ErrInvalidCredentials) {
			t.Errorf("%q with password %q: got %v", user, password, err)
		}
	}
}
