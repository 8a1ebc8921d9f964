package web_test

import (
	"net/url"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

func wantNoText(t *testing.T, page, text string) {
	t.Helper()
	if strings.Contains(page, text) {
		t.Errorf("the page contains %q: %s", text, page)
	}
}

func TestEmptyListOfGroupsCreatesNoToken(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	before := s.World().Tokens.Len()
	wantText(t, submitForm(t, s, "/do/add-token", "description", "a", "role", "operator", "groups", " , "),
		"This names no resource group.")
	for _, role := range []string{"operator", ""} {
		for _, groups := range [][]string{{}, {""}, {" , "}} {
			s.ExpectRejected("POST", "/v1/controller/auth/token",
				map[string]any{"description": "a", "role": role, "resource_groups": groups}, "group")
		}
	}
	if s.World().Tokens.Len() != before {
		t.Error("a token was created")
	}
}

func TestPasswordInAddressIsNotRepeated(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	s.CreateRemote()
	for _, address := range []string{"http://u:sesame@host", "u:a/sesame@host"} {
		pages := submitForm(t, s, "/do/edit-bucket?remote=offsite", "endpoint", address) +
			submitForm(t, s, "/do/add-bucket", "name", "other", "endpoint", address, "bucket", "b", "region", "r",
				"key", "k", "secret", "s")
		wantText(t, pages, "contains a user name or a password")
		wantNoText(t, pages, "sesame")
		s.ExpectRejected("POST", "/v1/remotes/linstor", map[string]any{"remote_name": "other", "url": address},
			"contains a user name or a password")
		s.ExpectRejected("POST", "/v1/remotes/ebs", map[string]any{"remote_name": "other", "endpoint": address,
			"availability_zone": "eu-1a", "access_key": "k", "secret_key": "s"}, "contains a user name or a password")
	}
}

func TestHostWithNetworkPrefixIsRefused(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	form := url.Values{"kind": {"nfs"}, "export": {"files"}, "access": {"listed"}, "clients": {"10.0.0.5/24"}}
	wantText(t, visit(s, "POST", "/do/add-export", form).Body.String(), "admits the whole network 10.0.0.0/24")
}
