// Package sosreport collects what helps to find out what is wrong: logs, settings and state of the
// controller and its nodes, packed into one archive that can be given to others.
//
// Invariant: no secret gets into it. What cannot be looked through is left out.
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

// Name is what a report made at a time is called.
func Name(at time.Time) string {
	return "sos_" + at.UTC().Format("2006-01-02_15-04-05") + ".tar.gz"
}

// Archive writes files to a compressed archive, as they come.
type Archive struct {
	zip *gzip.Writer
	tar *tar.Writer
	at  time.Time
	top string
	err error
}

// NewArchive begins an archive that was made at a time.
func NewArchive(w io.Writer, at time.Time) *Archive {
	zip := gzip.NewWriter(w)
	return &Archive{zip: zip, tar: tar.NewWriter(zip), at: at, top: "sos_" + at.UTC().Format("2006-01-02_15-04-05")}
}

// Add puts files into a folder. An error is kept for Close.
func (a *Archive) Add(folder string, files ...link.CollectedFile) {
	for _, f := range files {
		if a.err != nil {
			return
		}
		// A node's answer must not name a file outside of its own folder.
		name := path.Join(a.top, folder, path.Clean("/"+f.Name))
		a.err = a.tar.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(f.Data)), ModTime: a.at, Format: tar.FormatPAX})
		if a.err == nil {
			_, a.err = a.tar.Write(f.Data)
		}
	}
}

// Close ends the archive and tells whether all went well.
func (a *Archive) Close() error {
	if err := errors.Join(a.err, a.tar.Close(), a.zip.Close()); err != nil {
		return fmt.Errorf("write the archive: %w", err)
	}
	return nil
}
