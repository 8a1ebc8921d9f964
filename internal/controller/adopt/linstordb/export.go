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
	"github.com/holdfast-storage/holdfast/internal/platform/entropy"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Write writes a world in the form of an export that LINSTOR has made.
func Write(w *model.World, export, passphrase string, out io.Writer) ([]adopt.Finding, error) {
	was, err := os.Open(export)
	if err != nil {
		return nil, fmt.Errorf("open LINSTOR's export: %w", err)
	}
	defer was.Close() // it was only read
	env := adopt.Env{Now: time.Now(), NewUUID: uuid.NewString}
	if env.Crypt, err = forLinstor(w, passphrase); err != nil {
		return nil, err
	}
	return adopt.GiveBack(w, was, env, out)
}

// LoadWorld reads a database as a whole. One that cannot be read completely is given to nobody.
func LoadWorld(ctx context.Context, place dbadmin.Place, notes io.Writer) (*model.World, error) {
	var text bytes.Buffer
	report, err := place.Export(ctx, &text)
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
	for _, p := range report.Unsolved {
		// What concerns the whole, such as its age, is for whoever gives the order to judge.
		if p.Kind == "" {
			fmt.Fprintf(notes, "note: %s\n", p)
			continue
		}
		bad = append(bad, p.String())
	}
	for _, b := range l.Bad {
		bad = append(bad, b.Kind+" "+b.Key+": "+b.Reason)
	}
	if len(bad) > 0 {
		return nil, apierror.New(v1.FailInvalidDbExportFile, "The database is not whole; nothing was written.").Because("%s", strings.Join(bad, "; ")).
			Fix("See 'holdfast-controller db check'.")
	}
	return l.World, nil
}

// forLinstor is the master key as LINSTOR keeps it; nil where that cannot be told.
func forLinstor(w *model.World, passphrase string) (*masterkey.Record, error) {
	r := w.Crypt()
	if r == nil || r.Derivation == "" {
		return r, nil
	}
	if passphrase == "" {
		return nil, nil
	}
	key, err := masterKey(*r, passphrase)
	if err != nil {
		return nil, err
	}
	out, err := key.WrapForLinstor(passphrase, entropy.Bytes)
	return &out, err
}

func masterKey(r masterkey.Record, passphrase string) (masterkey.Key, error) {
	key, err := masterkey.Unlock(r, passphrase)
	if err != nil {
		return key, apierror.New(v1.FailInvalidCryptPassphrase, "The master key cannot be opened; nothing was written.").Because("%v", err).
			Fix("Correct the master passphrase in MASTER_PASSPHRASE.").Wrap(err)
	}
	return key, nil
}
