package config

import (
	"errors"
	"io/fs"
)

// Folders that may hold the controller's state.
const (
	ownFolder = "/var/lib/holdfast"
	// linstorFolder is what highly available set-ups and container jobs put on lasting storage.
	linstorFolder = "/var/lib/linstor"
	databaseFile  = "/holdfast.db"
)

// defaultDatabase is the database file where db.path is not set. Existing state is used where it is;
// a new database goes into linstorFolder on hosts that have this folder.
func defaultDatabase(stat func(string) (fs.FileInfo, error)) string {
	exists := func(name string) bool {
		_, err := stat(name)
		// What cannot be looked at may be there: no empty database is made elsewhere.
		return !errors.Is(err, fs.ErrNotExist)
	}
	for _, folder := range []string{linstorFolder, ownFolder} {
		if exists(folder+databaseFile) || exists(folder+"/members") {
			return folder + databaseFile
		}
	}
	if exists(linstorFolder) {
		return linstorFolder + databaseFile
	}
	return ownFolder + databaseFile
}
