// Package sosreport builds support reports: archives with the logs, configuration and state of the controller
// and its nodes, which users can share for troubleshooting.
//
// A report never contains secrets. Content that cannot be scanned for secrets is omitted.
package sosreport

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

// Name returns the file name of a report that is created at the given time.
func Name(at time.Time) string {
	return "sos_" + at.UTC().Format("2006-01-02_15-04-05") + ".tar.gz"
}

// Archive streams files into a compressed tar archive.
type Archive struct {
	zip     *gzip.Writer
	tar     *tar.Writer
	created time.Time
	rootDir string
	err     error
}

// NewArchive starts an archive with the given creation time.
func NewArchive(w io.Writer, at time.Time) *Archive {
	zip := gzip.NewWriter(w)
	return &Archive{
		zip:     zip,
		tar:     tar.NewWriter(zip),
		created: at,
		rootDir: "sos_" + at.UTC().Format("2006-01-02_15-04-05"),
	}
}

// Add writes files to a directory of the archive. Any error is returned by Close.
func (a *Archive) Add(dir string, files ...link.CollectedFile) {
	for _, f := range files {
		if a.err != nil {
			return
		}
		// A node's response must not be able to name a file outside its own directory.
		name := path.Join(a.rootDir, dir, path.Clean("/"+f.Name))
		a.err = a.tar.WriteHeader(&tar.Header{
			Name:    name,
			Mode:    0o600,
			Size:    int64(len(f.Data)),
			ModTime: a.created,
			Format:  tar.FormatPAX,
		})
		if a.err == nil {
			_, a.err = a.tar.Write(f.Data)
		}
	}
}

// Close finishes the archive and returns any error that occurred while writing it.
func (a *Archive) Close() error {
	if err := errors.Join(a.err, a.tar.Close(), a.zip.Close()); err != nil {
		return fmt.Errorf("cannot write the archive: %w", err)
	}
	return nil
}
