// Package tokenfile writes the node's API token to the file that LINSTOR's clients read.
//
// Invariant: a token that an administrator has put there is never replaced, removed or made readable to others.
package tokenfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// defaultGroup is created by the satellite's package.
const defaultGroup = "holdfast"

type content struct {
	Token string `json:"token"`
	// Node marks the file as the satellite's.
	Node bool `json:"node"`
}

// Install writes, replaces or removes the token file.
func Install(path string, want link.NodeToken) error {
	data, err := os.ReadFile(path)
	isMissing := errors.Is(err, fs.ErrNotExist)
	if err != nil && !isMissing {
		return err
	}
	var have content
	isValid := json.Unmarshal(data, &have) == nil && have.Token != ""
	isOurs := len(data) == 0 || have.Node || slices.Contains(want.RevokedHashes, model.HashToken(have.Token))
	switch {
	case want.Adopted && isOurs:
		return errors.New("the token that LINSTOR wrote is missing; revoke it with 'holdfast token delete' to get " +
			"a new token")
	case !isOurs && !isValid && want.Secret != "":
		return errors.New(`the file is not of the form {"token": "..."}; remove it to get the node's token`)
	case !isOurs, isMissing && want.Secret == "":
		return nil
	case want.Secret == "":
		return atomicfile.Remove(path)
	}
	if have.Token != want.Secret {
		data, _ = json.Marshal(content{Token: want.Secret, Node: true}) // plain data cannot fail to encode
		if err := atomicfile.Write(path, append(data, '\n')); err != nil {
			return err
		}
	}
	return share(path, groupID(want.Group))
}

// share lets a group read the file. Other users must not even see it: python-linstor fails on a file that it cannot
// read, although the user may have other credentials.
func share(path string, gid int) error {
	dir := filepath.Dir(path)
	if err := cmp.Or(os.Chown(path, -1, gid), os.Chown(dir, -1, gid)); err != nil {
		return err
	}
	return cmp.Or(os.Chmod(path, 0o640), os.Chmod(dir, 0o750))
}

// groupID resolves a group. A platform's group exists only on the nodes that run its driver; the others use
// defaultGroup, or the satellite's own group.
func groupID(name string) int {
	for _, name := range []string{name, defaultGroup} {
		if g, err := user.LookupGroup(name); err == nil {
			name = g.Gid
		}
		if id, err := strconv.ParseUint(name, 10, 31); err == nil {
			return int(id)
		}
	}
	return os.Getegid()
}
