package config

import (
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"
)

// TestDefaultDatabase checks that a new database is placed in /var/lib/linstor, which may be replicated, and
// that existing state is never ignored.
func TestDefaultDatabase(t *testing.T) {
	for files, want := range map[string]string{
		"":                        holdfastDir,
		"linstor/linstordb.mv.db": linstorDir,
		"linstor/linstordb.mv.db holdfast/holdfast.db": holdfastDir,
		"linstor/linstordb.mv.db holdfast/members/db":  holdfastDir,
		"linstor/holdfast.db holdfast/holdfast.db":     linstorDir,
	} {
		tree := fstest.MapFS{}
		for name := range strings.FieldsSeq(files) {
			tree["var/lib/"+name] = &fstest.MapFile{}
		}
		got := defaultDatabase(func(name string) (fs.FileInfo, error) { return tree.Stat(name[1:]) })
		if got != want+databaseFile {
			t.Errorf("with %q the database is %s, want it in %s", files, got, want)
		}
	}
}
