package config

import (
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"
)

// TestDefaultDatabase: the database follows a replicated /var/lib/linstor, and existing state is never passed over.
func TestDefaultDatabase(t *testing.T) {
	for files, want := range map[string]string{
		"":                        ownFolder,
		"linstor/linstordb.mv.db": linstorFolder,
		"linstor/linstordb.mv.db holdfast/holdfast.db": ownFolder,
		"linstor/linstordb.mv.db holdfast/members/db":  ownFolder,
		"linstor/holdfast.db holdfast/holdfast.db":     linstorFolder,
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
