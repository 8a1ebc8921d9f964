package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestExtraSource(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) { check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)) }
	for _, name := range []string{"a_1_amd64.deb", "a_1_arm64.deb", "key.asc"} {
		write(name, "old")
	}
	e := extraSource{dir: dir, repository: "http://example.org/ stable main", key: filepath.Join(dir, "key.asc")}
	args, before, err := e.extend([]string{"bookworm"}, "amd64")
	check(t, err)
	want := "--include=" + dir + "/a_1_amd64.deb bookworm deb [signed-by=" + e.key + "] " + e.repository
	if got := strings.Join(args, " "); !strings.HasSuffix(got, want) {
		t.Errorf("got %s, want it to end with %s", got, want)
	}
	write("a_1_amd64.deb", "new")
	if _, after, _ := e.extend(nil, "amd64"); after == before {
		t.Error("a changed package would be taken from the cache")
	}
	if e.key = ""; e.check() == nil {
		t.Error("a repository without a key is accepted")
	}
}

func TestOldUtilsFailTheBuild(t *testing.T) {
	for version, want := range map[string]bool{"9.22.0-1": false, "9.34.0-1": true, "1:9.100.0-1": true} {
		status := "Package: drbd-utils\nStatus: install ok installed\nVersion: " + version +
			"\n\nPackage: other\nVersion: 10.0.0\n"
		if err := (extraSource{minUtils: "9.34.0"}).checkUtils([]byte(status)); (err == nil) != want {
			t.Errorf("%s: %v", version, err)
		}
	}
}
