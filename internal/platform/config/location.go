package config

import (
	"errors"
	"io/fs"
)

// Locations of the controller's state.
const (
	holdfastDir = "/var/lib/holdfast"
	// linstorDir is the directory that high-availability and container deployments place on persistent
	// storage.
	linstorDir   = "/var/lib/linstor"
	databaseFile = "/holdfast.db"
)

// defaultDatabase returns the database file to use if db.path is not set. Existing state is used where it is
// found. A new database is created in linstorDir if that directory exists.
func defaultDatabase(stat func(string) (fs.FileInfo, error)) string {
	exists := func(name string) bool {
		_, err := stat(name)
		// A file that cannot be inspected may exist. Assume that it does, to avoid creating an empty database
		// elsewhere.
		return !errors.Is(err, fs.ErrNotExist)
	}
	for _, dir := range []string{linstorDir, holdfastDir} {
		if exists(dir+databaseFile) || exists(dir+"/members") {
			return dir + databaseFile
		}
	}
	if exists(linstorDir) {
		return linstorDir + databaseFile
	}
	return holdfastDir + databaseFile
}
