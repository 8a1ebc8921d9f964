// Package dbfill writes a large cluster into an empty database, for benchmarks. Its nodes have no satellites.
package dbfill

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Failer is the part of testing.TB that Fill uses.
type Failer interface {
	Fatalf(format string, args ...any)
}

// Fill writes the objects to db, with one node for every 100 resource definitions, and any that more adds.
func Fill(ctx context.Context, t Failer, db store.Store, definitions, replicas int, more ...func(*model.Tx)) {
	nodes := max(definitions/100, 4)
	lease, err := db.Lead(ctx, "bench", time.Now(), time.Minute)
	if err != nil {
		t.Fatalf("take the lease: %v", err)
	}
	w := model.NewWorld()
	tx := w.Begin(model.Env{Now: time.Now(), NewUUID: uuid.NewString})
	for i := range nodes {
		tx.PutNode(&model.Node{Name: fmt.Sprintf("n%03d", i), UUID: uuid.NewString(), Type: model.NodeAuxiliary})
		tx.PutPool(&model.Pool{
			Node: fmt.Sprintf("n%03d", i),
			Name: "pool",
			UUID: uuid.NewString(),
			Kind: v1.ProviderKindFileThin,
		})
	}
	for d := range definitions {
		name := fmt.Sprintf("rsc%05d", d)
		tx.PutDefinition(&model.Definition{
			Name:    name,
			UUID:    uuid.NewString(),
			Group:   "filled",
			Stack:   []v1.LayerType{"STORAGE"},
			Volumes: []model.VolumeDefinition{{UUID: uuid.NewString(), SizeKiB: 1 << 20, Minor: -1}},
		})
		for r := range replicas {
			tx.PutResource(&model.Resource{
				Definition: name,
				Node:       fmt.Sprintf("n%03d", (d+r*33)%nodes),
				UUID:       uuid.NewString(),
				Stack:      []v1.LayerType{"STORAGE"},
				Volumes:    []model.Volume{{UUID: uuid.NewString(), Pool: "pool"}},
			})
		}
	}
	for _, add := range more {
		add(tx)
	}
	changes, err := tx.Changes()
	if err != nil {
		t.Fatalf("encode: %v", err)
	}
	out := make([]store.Change, 0, len(changes))
	for _, c := range changes {
		out = append(out, store.Change(c))
	}
	if _, err := db.Apply(ctx, lease, 0, out); err != nil {
		t.Fatalf("fill the database: %v", err)
	}
	_ = db.Resign(ctx, lease)
}
