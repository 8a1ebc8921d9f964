package server

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// The UUIDs of the default objects are the same in every cluster, and clients know them.
const (
	uuidDefaultPool  = "f51611c6-528f-4793-a87a-866d09e6733a"
	uuidDisklessPool = "622807eb-c8c4-44f0-b03d-a08173c8fa1b"
	keyClusterID     = "Cluster/LocalID"
)

// initialize creates the objects of a new cluster. Its properties are deliberately not configurable, so that every
// test cluster starts as a user's cluster does.
func initialize(ctx context.Context, eng *engine.Engine, cluster string) error {
	fresh := eng.World().Props()[keyClusterID] == ""
	if !fresh && !needsNewAuthority(eng.World()) {
		return nil
	}
	authority, err := newAuthority()
	if err != nil {
		return err
	}
	_, err = eng.Do(ctx, "first start", func(tx *model.Tx) error {
		if needsNewAuthority(tx.World) {
			tx.SetAuthority(authority)
		}
		if !fresh {
			return nil
		}
		props := defaultProps()
		props[keyClusterID] = cluster
		tx.SetController(&model.Controller{Props: props})
		for name, id := range map[string]string{
			model.DefaultPool:         uuidDefaultPool,
			model.DefaultDisklessPool: uuidDisklessPool,
		} {
			if _, ok := tx.PoolDefinitions.Get(name); !ok {
				tx.PutPoolDefinition(&model.PoolDefinition{Name: name, UUID: id})
			}
		}
		definition.EnsureDefaultGroup(tx)
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot initialize the cluster: %w", err)
	}
	return nil
}

// needsNewAuthority reports whether a CA must be created. If nodes already have certificates, a missing CA
// was lost with a part of the database, and the nodes would not accept a new one.
func needsNewAuthority(w *model.World) bool {
	if w.ClusterCA() != nil {
		return false
	}
	for n := range w.Nodes.All {
		if n.Identity != "" {
			return false
		}
	}
	return true
}

func newAuthority() (*model.Authority, error) {
	a, err := pki.NewAuthority(time.Now())
	if err != nil {
		return nil, err
	}
	certificate, key, err := a.Encode()
	return &model.Authority{Cluster: a.ClusterFingerprint(), Certificate: certificate, Key: key}, err
}

// clusterID returns the ID by which satellites know the cluster: the stored ID, or a new one that initialize
// will store.
func clusterID(eng *engine.Engine) string {
	if id := eng.World().Props()[keyClusterID]; id != "" {
		return id
	}
	return uuid.NewString()
}
