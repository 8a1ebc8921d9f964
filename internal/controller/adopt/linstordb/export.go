package linstordb

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/google/uuid"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/platform/entropy"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Write writes w in LINSTOR's export format, using the file at originalPath, which LINSTOR exported, as the
// template.
func Write(w *model.World, originalPath string, settings *config.Controller, out io.Writer) ([]adopt.Finding, error) {
	original, err := os.Open(originalPath)
	if err != nil {
		return nil, fmt.Errorf("cannot open the LINSTOR export: %w", err)
	}
	defer original.Close() // read-only
	env := adopt.Env{Now: time.Now(), NewUUID: uuid.NewString, RequiresTokens: settings.RequiresTokens()}
	if err := addMasterKey(&env, w.WrappedKey(), settings.MasterPassphrase); err != nil {
		return nil, err
	}
	return adopt.Export(w, original, env, out)
}

// LoadWorld loads an entire database. It returns an error if any record cannot be read.
func LoadWorld(ctx context.Context, db dbadmin.Database, notes io.Writer) (*model.World, error) {
	var text bytes.Buffer
	report, err := db.Export(ctx, &text)
	if err != nil {
		return nil, err
	}
	state, err := dbadmin.Read(&text)
	if err != nil {
		return nil, err
	}
	l := model.Load(report.Rev, func(yield func(kind, key string, data []byte) bool) {
		for _, r := range state.Records {
			if engine.IsInternalKind(r.Kind) {
				continue
			}
			if !yield(r.Kind, r.Key, r.Data) {
				return
			}
		}
	})
	var bad []string
	for _, p := range report.Unresolved {
		// Problems of the database as a whole, such as its age, are left for the operator to assess.
		if p.Kind == "" {
			fmt.Fprintf(notes, "note: %s\n", p)
			continue
		}
		bad = append(bad, p.String())
	}
	for _, b := range l.BadRecords {
		bad = append(bad, b.Kind+" "+b.Key+": "+b.Reason)
	}
	if len(bad) > 0 {
		return nil, apierror.New(v1.FailInvalidDbExportFile, "The database is damaged; nothing was written.").
			Because("%s", strings.Join(bad, "; ")).
			Fix("Run 'holdfast-controller db check'.")
	}
	return l.World, nil
}

// addMasterKey adds the master key to env, both unlocked and wrapped in LINSTOR's format. Without a passphrase,
// it adds only a record that already has that format.
func addMasterKey(env *adopt.Env, r *masterkey.Record, passphrase string) error {
	if r != nil && r.Derivation == "" {
		env.Crypt = r
	}
	if r == nil || passphrase == "" {
		return nil
	}
	key, err := unlockMasterKey(*r, passphrase)
	if err != nil {
		return err
	}
	env.MasterKey = &key
	if env.Crypt == nil {
		env.Crypt = new(masterkey.Record)
		*env.Crypt, err = key.WrapForLinstor(passphrase, entropy.Bytes)
	}
	return err
}

func unlockMasterKey(r masterkey.Record, passphrase string) (masterkey.Key, error) {
	key, err := masterkey.Unlock(r, passphrase)
	if err != nil {
		return key, apierror.New(v1.FailInvalidCryptPassphrase,
			"The master key cannot be unlocked; nothing was written.").Because("%v", err).
			Fix("Correct the master passphrase in MASTER_PASSPHRASE.").Wrap(err)
	}
	return key, nil
}
