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
	"strings"
	"syscall"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/controller/api/audit"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/platform/entropy"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// readOnlyCheck returns a function that tells the web UI whether a request comes from a user with the reader
// role.
func readOnlyCheck(auth *authn.Authenticator) func(*http.Request) bool {
	return func(r *http.Request) bool {
		user, err := auth.Authenticate(r)
		return err == nil && user.Role == authz.Reader
	}
}

// userName returns a function that tells the web UI who has sent a request with valid credentials.
func userName(auth *authn.Authenticator) func(*http.Request) string {
	return func(r *http.Request) string {
		user, _ := auth.Authenticate(r)
		return strings.ToLower(user.Name) // LDAP ignores the case
	}
}

// updateSessions commits a change to the sessions of the web UI. It has no actor, so that logins do not displace
// changes from the journal.
func (c *Controller) updateSessions(ctx context.Context, change func(*model.Tx)) error {
	_, err := c.eng.Do(ctx, "", func(tx *model.Tx) error {
		change(tx)
		return nil
	})
	return err
}

// openAuditLog returns the function that writes audit entries, or nil if there is no log directory.
func openAuditLog(cfg Config) (func(v1.AuditEntry), error) {
	if cfg.LogDir == "" {
		return nil, nil
	}
	authenticated, err := audit.Open(cfg.LogDir, audit.FileName)
	if err != nil {
		return nil, err
	}
	unauthenticated, err := audit.Open(cfg.LogDir, audit.UnauthenticatedFileName)
	if err != nil {
		return nil, errors.Join(err, authenticated.Close())
	}
	return func(e v1.AuditEntry) {
		l := authenticated
		if e.Status == http.StatusUnauthorized {
			l = unauthenticated
		}
		if err := l.Write(e); err != nil {
			cfg.Log.Error("failed to write an audit entry", "op", e.Method+" "+e.Path, "user", e.User, "address",
				e.Address, "err", err)
		}
	}, nil
}

// recordAccessMode records whether authentication is disabled or HTTPS is missing, so that the CLI, the web UI
// and the metrics can warn about it.
func (c *Controller) recordAccessMode(ctx context.Context) {
	_, err := c.eng.Do(ctx, "start", func(tx *model.Tx) error {
		tx.SetUnauthenticated(c.cfg.Access.Mode == authz.Open)
		tx.SetHTTPSError(c.cfg.httpsError)
		return nil
	})
	if err != nil && ctx.Err() == nil {
		c.cfg.Log.Error("failed to record the access mode", "err", err)
	}
}

// prepareToken writes the root token file if it does not exist, and returns a function that removes it again.
// It ignores errors, because ensureRootToken retries and logs them.
func prepareToken(path string) (drop func()) {
	if path == "" || writeToken(path, model.EncodeToken(entropy.Bytes(model.TokenBytes))) != nil {
		return func() {}
	}
	return func() { _ = os.Remove(path) }
}

// ensureRootToken gives the user root on this host access to the API. It does so through the root token, an
// administrator token in a file that only root can read and that clients look for. The controller keeps
// serving if this fails, because other users may have tokens.
func (c *Controller) ensureRootToken(ctx context.Context) {
	path := c.cfg.TokenFile
	if path == "" {
		return
	}
	text, err := readToken(path)
	if errors.Is(err, fs.ErrNotExist) {
		text = model.EncodeToken(entropy.Bytes(model.TokenBytes))
		err = writeToken(path, text)
	}
	if err == nil {
		err = c.registerTokenFile(ctx, path, text)
	}
	if err != nil {
		c.cfg.Log.Error("cannot set up the API token for root on this host", "file", path, "err", err)
	}
}

// readToken reads the root token. It rejects a file that other users can access, because such a token does
// not identify root.
func readToken(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	forbidden := os.FileMode(0o077)
	if owner, ok := info.Sys().(*syscall.Stat_t); ok && owner.Uid == 0 && os.Geteuid() != 0 {
		forbidden = 0o037 // Kubernetes makes a secret readable to an unprivileged container through its group
	}
	if info.Mode().Perm()&forbidden != 0 {
		return "", fmt.Errorf("%s is accessible to other users; run 'chmod 600' on it and restart the controller", path)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	text := client.ParseToken(data)
	if len(text) < model.TokenBytes {
		return "", fmt.Errorf("%s contains no token; remove it and restart the controller", path)
	}
	return text, nil
}

// writeToken creates the token file atomically. It never replaces an existing file.
func writeToken(path, text string) error {
	data, err := json.Marshal(map[string]string{"token": text})
	if err != nil {
		return err
	}
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("cannot create the directory for the token: %w", err)
	}
	f, err := os.CreateTemp(dir, ".auth-*") // created with mode 0600
	if err != nil {
		return fmt.Errorf("cannot create the token file: %w", err)
	}
	defer os.Remove(f.Name())
	_, err = f.Write(append(data, '\n'))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("cannot write the token file: %w", err)
	}
	if err := os.Link(f.Name(), path); err != nil {
		return fmt.Errorf("cannot install the token file: %w", err)
	}
	return nil
}

// registerTokenFile adds the token from the file to the database if it is unknown, which happens if the file
// or the database is new.
func (c *Controller) registerTokenFile(ctx context.Context, path, text string) error {
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("cannot determine the host name: %w", err)
	}
	self, _ := memberNames(c.db)
	if err := c.registerRootToken(ctx, rootToken{Host: host, Hash: model.HashToken(text), Member: self}); err != nil {
		return fmt.Errorf("%w; remove %s and restart the controller to get a new token", err, path)
	}
	return nil
}

// registerRootToken adds the root token of a controller's host to the database.
func (c *Controller) registerRootToken(ctx context.Context, root rootToken) error {
	_, err := c.eng.DoIfChanges(ctx, "start", func(tx *model.Tx) error {
		t, ok := tx.TokenByHash(root.Hash)
		switch {
		case !ok:
			tx.AddToken(&model.Token{
				Description: "root of " + root.Host,
				Hash:        root.Hash,
				Created:     tx.Now,
				Host:        root.Host,
				Member:      root.Member,
				Role:        authz.Administrator.String(),
			})
		case !t.Valid(tx.Now):
			return errors.New("the token was revoked or disabled")
		case t.Member != root.Member:
			next := *t
			next.Member = root.Member
			tx.PutToken(&next)
		}
		return nil
	})
	return err
}
