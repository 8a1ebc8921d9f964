package linstordb

import (
	"bytes"
	"fmt"
	"io"
	"time"

	"github.com/google/uuid"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt/switchover"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Conversion is the result of converting a LINSTOR database to Holdfast's format.
type Conversion struct {
	switchover.Cluster
	version string
	// Document is the export document that dbadmin imports.
	Document bytes.Buffer
}

func (conv *Conversion) summary() string {
	w := conv.World
	return fmt.Sprintf("LINSTOR %s has %d nodes, %d storage pools, %d resource groups, %d resource definitions, "+
		"%d resources, %d snapshots, %d remotes, %d schedules",
		conv.version, w.Nodes.Len(), w.Pools.Len(), w.Groups.Len(), w.Definitions.Len(), w.Resources.Len(),
		w.Snapshots.Len(), w.Remotes.Len(), w.Schedules.Len())
}

// Print prints the object counts and the findings.
func (conv *Conversion) Print(out io.Writer) {
	fmt.Fprintln(out, conv.summary())
	for _, f := range conv.Findings {
		fmt.Fprintf(out, "note: %s\n", f)
	}
}

// IsExport reports whether content starts like a LINSTOR JSON export or an H2 SQL script, as opposed to a
// Holdfast export.
func IsExport(content []byte) bool {
	head := content[:min(len(content), 4096)]
	return bytes.Contains(head, []byte(`"linstor_version"`)) ||
		(!isJSON(head) && bytes.Contains(head, []byte("CREATE ")))
}

func isJSON(content []byte) bool { return bytes.HasPrefix(bytes.TrimSpace(content), []byte("{")) }

// Convert converts a LINSTOR JSON export or an H2 SQL script. If the master passphrase is given, encrypted
// volumes are unlocked in the returned World. The document does not depend on the passphrase.
func Convert(content []byte, passphrase string) (_ *Conversion, err error) {
	var dump *adopt.Dump
	if isJSON(content) {
		dump, err = adopt.Read(bytes.NewReader(content))
	} else if dump, err = adopt.ReadScript(string(content)); err == nil {
		dump.Exported = time.Now().UnixMilli()
	}
	if err != nil {
		return nil, err
	}
	conv, exported := &Conversion{version: dump.Version}, time.UnixMilli(dump.Exported)
	tx := model.NewWorld().Begin(model.Env{Now: exported, NewUUID: uuid.NewString, Actor: "import"})
	if conv.Findings, err = adopt.Convert(dump, tx); err != nil {
		return nil, err
	}
	changes, err := tx.Changes()
	if err != nil {
		return nil, err
	}
	records := make([]store.Record, 0, len(changes))
	for _, c := range changes {
		records = append(records, store.Record{Kind: c.Kind, Key: c.Key, Data: c.Data})
	}
	if r := tx.WrappedKey(); r != nil && passphrase != "" {
		key, err := unlockMasterKey(*r, passphrase)
		if err != nil {
			return nil, err
		}
		tx.Unlock(key, *r)
	}
	conv.World = tx.Commit(1)
	return conv, dbadmin.Write(&conv.Document, store.Snapshot{Rev: 1, Records: records}, exported)
}
