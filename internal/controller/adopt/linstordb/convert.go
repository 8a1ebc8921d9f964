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

// Converted is a database of LINSTOR as Holdfast has it.
type Converted struct {
	switchover.Cluster
	version string
	// Document is what dbtool imports.
	Document bytes.Buffer
}

func (t *Converted) summary() string {
	w := t.World
	return fmt.Sprintf("LINSTOR %s has %d nodes, %d storage pools, %d resource groups, %d resource definitions, %d resources, %d snapshots, %d remotes, %d schedules",
		t.version, w.Nodes.Len(), w.Pools.Len(), w.Groups.Len(), w.Definitions.Len(), w.Resources.Len(), w.Snapshots.Len(), w.Remotes.Len(), w.Schedules.Len())
}

// Print prints the numbers of objects, and what is not taken over.
func (t *Converted) Print(out io.Writer) {
	fmt.Fprintln(out, t.summary())
	for _, f := range t.Findings {
		fmt.Fprintf(out, "note: %s\n", f)
	}
}

// IsExport tells LINSTOR's JSON and H2's SQL from Holdfast's exports by their beginning.
func IsExport(content []byte) bool {
	head := content[:min(len(content), 4096)]
	return bytes.Contains(head, []byte(`"linstor_version"`)) || !isJSON(head) && bytes.Contains(head, []byte("CREATE "))
}

func isJSON(content []byte) bool { return bytes.HasPrefix(bytes.TrimSpace(content), []byte("{")) }

// Convert reads LINSTOR's JSON or H2's SQL. With the master passphrase encrypted volumes are unlocked
// in the world; the document does not depend on it.
func Convert(content []byte, passphrase string) (_ *Converted, err error) {
	var dump *adopt.Dump
	if isJSON(content) {
		dump, err = adopt.Read(bytes.NewReader(content))
	} else if dump, err = adopt.ReadScript(string(content)); err == nil {
		dump.Exported = time.Now().UnixMilli()
	}
	if err != nil {
		return nil, err
	}
	t, exported := &Converted{version: dump.Version}, time.UnixMilli(dump.Exported)
	tx := model.NewWorld().Begin(model.Env{Now: exported, NewUUID: uuid.NewString, Actor: "import"})
	if t.Findings, err = adopt.Convert(dump, tx); err != nil {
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
	if r := tx.Crypt(); r != nil && passphrase != "" {
		key, err := masterKey(*r, passphrase)
		if err != nil {
			return nil, err
		}
		tx.Unlock(key, *r)
	}
	t.World = tx.Commit(1)
	return t, dbadmin.Write(&t.Document, store.Snapshot{Rev: 1, Records: records}, exported)
}
