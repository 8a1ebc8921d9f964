package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/controller/api/audit"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authz"
	"github.com/holdfast-storage/holdfast/internal/platform/entropy"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// readersOf tells the pages who may look and change nothing.
func readersOf(entrance *authn.Door) func(*http.Request) bool {
	return func(r *http.Request) bool {
		who, err := entrance.Enter(r)
		return err == nil && who.Role == authz.Reader
	}
}

// auditTo gives what writes the audit log; without a directory there is none.
func auditTo(cfg Config) (func(v1.AuditEntry), error) {
	if cfg.LogDir == "" {
		return nil, nil
	}
	known, err := audit.Open(cfg.LogDir, audit.FileName)
	if err != nil {
		return nil, err
	}
	strangers, err := audit.Open(cfg.LogDir, audit.StrangersName)
	if err != nil {
		return nil, errors.Join(err, known.Close())
	}
	return func(e v1.AuditEntry) {
		l := known
		if e.Status == http.StatusUnauthorized {
			l = strangers
		}
		if err := l.Write(e); err != nil {
			cfg.Log.Error("a change is missing in the audit log", "op", e.Method+" "+e.Path, "who", e.User, "from", e.Address, "err", err)
		}
	}, nil
}

// noteOpen has the state say that everybody is let in, so that people are warned wherever they
// look.
func (c *Controller) noteOpen(ctx context.Context) {
	_, err := c.eng.Do(ctx, "start", func(tx *model.Tx) error {
		tx.SetOpen(c.cfg.Access.Mode == authz.Open)
		return nil
	})
	if err != nil && ctx.Err() == nil {
		c.cfg.Log.Error("note who is let in", "err", err)
	}
}

// prepareToken writes a token for root of this host where there is none; drop takes it back.
// rootToken says what went wrong, as it tries again.
func prepareToken(path string) (drop func()) {
	if path == "" || writeToken(path, authz.Token(entropy.Bytes(authz.TokenBytes))) != nil {
		return func() {}
	}
	return func() { _ = os.Remove(path) }
}

// rootToken makes sure that root of this host can use the API: with the token in a file
// that only root can read and that clients look for. A controller that cannot write it
// serves all the same: somebody else may have a token.
func (c *Controller) rootToken(ctx context.Context) {
	path := c.cfg.TokenFile
	if path == "" {
		return
	}
	text, err := readToken(path)
	if errors.Is(err, fs.ErrNotExist) {
		text = authz.Token(entropy.Bytes(authz.TokenBytes))
		err = writeToken(path, text)
	}
	if err == nil {
		err = c.register(ctx, path, text)
	}
	if err != nil {
		c.cfg.Log.Error("root of this host has no token for the API", "file", path, "err", err)
	}
}

// readToken reads the token of root; one that others can read as well proves nothing.
func readToken(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	forbidden := os.FileMode(0o077)
	if owner, ok := info.Sys().(*syscall.Stat_t); ok && owner.Uid == 0 && os.Geteuid() != 0 {
		forbidden = 0o037 // root hands a secret to an unprivileged container by its group
	}
	if info.Mode().Perm()&forbidden != 0 {
		return "", fmt.Errorf("others than its owner can use %s; make it private with 'chmod 600' and start the controller again", path)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	text := client.ParseToken(data)
	if len(text) < authz.TokenBytes {
		return "", fmt.Errorf("%s holds no token; remove it and start the controller again", path)
	}
	return text, nil
}

// writeToken puts the file in place as a whole, and never over another one.
func writeToken(path, text string) error {
	data, err := json.Marshal(map[string]string{"token": text})
	if err != nil {
		return err
	}
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("make the folder for the token: %w", err)
	}
	f, err := os.CreateTemp(dir, ".auth-*") // is private from the start
	if err != nil {
		return fmt.Errorf("make the token's file: %w", err)
	}
	defer os.Remove(f.Name())
	_, err = f.Write(append(data, '\n'))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write the token's file: %w", err)
	}
	if err := os.Link(f.Name(), path); err != nil {
		return fmt.Errorf("put the token's file in place: %w", err)
	}
	return nil
}

// register lets the token in: that of a new file, or of a host whose database is new.
func (c *Controller) register(ctx context.Context, path, text string) error {
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("find this host's name: %w", err)
	}
	if err := c.registerRoot(ctx, host, authz.HashToken(text)); err != nil {
		return fmt.Errorf("%w; remove %s and start the controller again for a new one", err, path)
	}
	return nil
}

// registerRoot lets in root of a host that a controller runs on.
func (c *Controller) registerRoot(ctx context.Context, host, hash string) error {
	if t, ok := c.eng.World().TokenOf(hash); ok {
		if !t.Valid(time.Now()) {
			return errors.New("the token was revoked or switched off")
		}
		return nil
	}
	_, err := c.eng.Do(ctx, "start", func(tx *model.Tx) error {
		tx.AddToken(&model.Token{Description: "root of " + host, Hash: hash, Created: tx.Now, Host: host, Role: authz.Administrator.String()})
		return nil
	})
	return err
}
