package manifest

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/kustomize/kyaml/openapi"
)

// Cache holds the objects last rendered for each owner until the owner's settings change. Rendering is slow
// and temporarily needs tens of megabytes. The zero value is an empty cache.
type Cache struct {
	mu      sync.Mutex
	byOwner map[string]cacheEntry
}

type cacheEntry struct {
	settingsHash [sha256.Size]byte
	objects      []*unstructured.Unstructured
}

// Get returns copies of an owner's objects, and calls render if they are not cached. settings must contain
// everything that render depends on.
func (c *Cache) Get(
	owner string, settings any, render func() ([]*unstructured.Unstructured, error),
) ([]*unstructured.Unstructured, error) {
	text, err := json.Marshal(settings)
	if err != nil {
		return nil, fmt.Errorf("cannot hash the settings of %s: %w", owner, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	hash := sha256.Sum256(text)
	cached, ok := c.byOwner[owner]
	if !ok || cached.settingsHash != hash {
		all, err := render()
		// Release the OpenAPI schemas of all Kubernetes types, which patching loads.
		openapi.ResetOpenAPI()
		if err != nil {
			return nil, err
		}
		if c.byOwner == nil {
			c.byOwner = map[string]cacheEntry{}
		}
		cached = cacheEntry{hash, all}
		c.byOwner[owner] = cached
	}
	out := make([]*unstructured.Unstructured, len(cached.objects))
	for i, u := range cached.objects {
		out[i] = u.DeepCopy()
	}
	return out, nil
}
