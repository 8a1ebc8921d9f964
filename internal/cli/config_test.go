package cli

import "testing"

func TestLinstorClientFile(t *testing.T) {
	c, err := parseINI(`[DEFAULT]
user = me
[global]
  controllers = a,
    b
  password = :100%%
  auth-token: hush
  certfile = /%(user)s.crt
  keyfile = k
  cafile = c
  timeout = 5
  output-version = v1
  no-color =
  no-utf8 =
  warn-as-error =
  curl =
  machine-readable =
  verbose =
  disable-config =
  allow-insecure-auth =
`)
	if err != nil {
		t.Fatal(err)
	}
	v, _, err := globalSpec("linstor", true).Parse(c.globalWords(), nil)
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{"controllers": "a,\nb", "password": ":100%", "certfile": "/me.crt"} {
		if got := v.Str(key); got != want {
			t.Errorf("%s = %q, want %q", key, got, want)
		}
	}
	app := App{Env: Env{Getenv: func(string) string { return "" }}}
	if token, err := (&Call{Globals: app.globals(v)}).token(); token != "hush" {
		t.Errorf("token = %q, %v", token, err)
	}
}
