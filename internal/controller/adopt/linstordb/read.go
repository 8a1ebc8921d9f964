// Package linstordb reads and writes LINSTOR's database on the controller's host, using LINSTOR's own
// tools. It is the I/O side of package adopt, which converts the records.
package linstordb

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// ToolName is the name of upstream's program for exports; a link of that name does the same.
const ToolName = "linstor-database"

// linstorHome is where LINSTOR's packages have its programs and libraries.
const linstorHome = "/usr/share/linstor-server"

// A file of the database H2 is named with h2Suffix and begins with h2Magic.
const (
	h2Suffix = ".mv.db"
	h2Magic  = "H:2,"
)

// Read converts a file with LINSTOR's database; without a file LINSTOR's own program reads
// its database, of whichever kind that is.
func Read(ctx context.Context, file, passphrase string) (_ *Converted, err error) {
	var content []byte
	if file == "" {
		content, err = exportLinstor(ctx)
	} else if content, err = os.ReadFile(file); err != nil {
		return nil, unreadable(err)
	}
	if bytes.HasPrefix(content, []byte(h2Magic)) {
		content, err = h2Script(ctx, content)
	}
	if err != nil {
		return nil, err
	}
	return Convert(content, passphrase)
}

func unreadable(cause error) error {
	return apierror.New(v1.FailInvalidDbExportFile, "LINSTOR's database cannot be read.").Because("%v", cause).
		Fix("Run this as root on the host of LINSTOR's controller, or name a file that 'linstor-database export-db FILE' has written there.")
}

// linstorDatabase runs LINSTOR's program for exports and imports.
func linstorDatabase(ctx context.Context, verb, file string) error {
	tool, err := filepath.EvalSymlinks(filepath.Join(linstorHome, "bin", ToolName))
	if err != nil {
		return err
	}
	if filepath.Base(tool) == "holdfast-controller" {
		return fmt.Errorf("%s belongs to Holdfast here", ToolName)
	}
	return Run(ctx, tool, verb, file)
}

func exportLinstor(ctx context.Context) ([]byte, error) {
	return written(func(file string) error { return linstorDatabase(ctx, "export-db", file) })
}

// h2Script has the H2 of LINSTOR's installation turn a copy of its file into SQL.
func h2Script(ctx context.Context, content []byte) ([]byte, error) {
	return written(func(file string) error {
		if err := os.WriteFile(file+h2Suffix, content, 0o600); err != nil {
			return err
		}
		var first error
		// User and password are the same, and public, in LINSTOR's two defaults.
		for _, login := range []string{"linstor", ""} {
			err := Run(ctx, "java", "-cp", linstorHome+"/lib/*", "org.h2.tools.Script", "-url", "jdbc:h2:"+file, "-user", login, "-password", login, "-script", file)
			if err == nil {
				return nil
			}
			first = cmp.Or(first, err)
		}
		return first
	})
}

// written gives what a program writes to a file, in a folder for this user alone that is removed
// afterwards: the file has all secrets of the cluster.
func written(write func(file string) error) (content []byte, err error) {
	dir, err := os.MkdirTemp("", "holdfast-linstor-")
	if err != nil {
		return nil, unreadable(err)
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "export")
	if err = write(file); err == nil {
		content, err = os.ReadFile(file)
	}
	if err != nil {
		return nil, unreadable(err)
	}
	return content, nil
}

// H2File is the file of LINSTOR's embedded database, where the settings name that; a copy of it
// can be read while LINSTOR runs.
func H2File(c *config.Controller) string {
	path, ok := strings.CutPrefix(cmp.Or(c.DB.URL, "jdbc:h2:/var/lib/linstor/linstordb"), "jdbc:h2:")
	if !ok {
		return ""
	}
	path, _, _ = strings.Cut(strings.TrimPrefix(path, "file:"), ";")
	return path + h2Suffix
}
