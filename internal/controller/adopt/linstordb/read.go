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

// ToolName is the name of LINSTOR's export tool. A link with this name to holdfast-controller provides the
// same commands.
const ToolName = "linstor-database"

// linstorHome is the directory in which LINSTOR's packages install its binaries and libraries.
const linstorHome = "/usr/share/linstor-server"

// An H2 database file has the suffix h2Suffix and starts with h2Magic.
const (
	h2Suffix = ".mv.db"
	h2Magic  = "H:2,"
)

// Read converts the LINSTOR database in file. If file is empty, it exports the database with LINSTOR's own
// tool, which supports every backend.
func Read(ctx context.Context, file, passphrase string) (_ *Conversion, err error) {
	var content []byte
	if file == "" {
		content, err = exportLinstor(ctx)
	} else if content, err = os.ReadFile(file); err != nil {
		return nil, unreadableError(err)
	}
	if bytes.HasPrefix(content, []byte(h2Magic)) {
		content, err = h2Script(ctx, content)
	}
	if err != nil {
		return nil, err
	}
	return Convert(content, passphrase)
}

func unreadableError(cause error) error {
	return apierror.New(v1.FailInvalidDbExportFile, "The LINSTOR database cannot be read.").Because("%v", cause).
		Fix("Run this command as root on the LINSTOR controller host, " +
			"or specify a file that 'linstor-database export-db FILE' wrote there.")
}

// runLinstorDatabase runs LINSTOR's export and import tool.
func runLinstorDatabase(ctx context.Context, args ...string) error {
	tool, err := filepath.EvalSymlinks(filepath.Join(linstorHome, "bin", ToolName))
	if err != nil {
		return err
	}
	if filepath.Base(tool) == "holdfast-controller" {
		return fmt.Errorf("%s on this host is a link to holdfast-controller, not LINSTOR's tool", ToolName)
	}
	// The tool writes its logs to the working directory.
	dir, err := os.MkdirTemp("", "holdfast-linstor-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := Run(ctx, append([]string{"sh", "-c", `cd "$0" && exec "$@"`, dir, tool}, args...)...); err != nil {
		return fmt.Errorf("%s %s: %w", ToolName, args[0], err)
	}
	return nil
}

func exportLinstor(ctx context.Context) ([]byte, error) {
	return captureFile(func(file string) error { return runLinstorDatabase(ctx, "export-db", file) })
}

// h2Script converts a copy of an H2 database file to SQL, using the H2 library of the LINSTOR installation.
func h2Script(ctx context.Context, content []byte) ([]byte, error) {
	return captureFile(func(file string) error {
		if err := os.WriteFile(file+h2Suffix, content, 0o600); err != nil {
			return err
		}
		var firstErr error
		// In both of LINSTOR's default configurations the password is public and equal to the user name.
		for _, login := range []string{"linstor", ""} {
			err := Run(ctx, "java", "-cp", linstorHome+"/lib/*", "org.h2.tools.Script", "-url", "jdbc:h2:"+file,
				"-user", login, "-password", login, "-script", file)
			if err == nil {
				return nil
			}
			firstErr = cmp.Or(firstErr, err)
		}
		return firstErr
	})
}

// captureFile calls write with the path of a temporary file and returns the file's contents. The file
// contains all secrets of the cluster, so it is created in a private directory that is removed afterwards.
func captureFile(write func(file string) error) (content []byte, err error) {
	dir, err := os.MkdirTemp("", "holdfast-linstor-")
	if err != nil {
		return nil, unreadableError(err)
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "export")
	if err = write(file); err == nil {
		content, err = os.ReadFile(file)
	}
	if err != nil {
		return nil, unreadableError(err)
	}
	return content, nil
}

// H2File returns the path of LINSTOR's embedded H2 database, or "" if another backend is configured. A copy
// of the file can be read while LINSTOR is running.
func H2File(c *config.Controller) string {
	path, ok := strings.CutPrefix(cmp.Or(c.DB.URL, "jdbc:h2:/var/lib/linstor/linstordb"), "jdbc:h2:")
	if !ok {
		return ""
	}
	path, _, _ = strings.Cut(strings.TrimPrefix(path, "file:"), ";")
	return path + h2Suffix
}
