package api

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// awaitTimeout is how long, in simulated time, a test waits for background work.
const awaitTimeout = 30 * time.Minute

// await waits until the object at path satisfies cond, and returns its last value.
func await[T any](e *env, path string, cond func(T) bool) (T, error) {
	e.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), awaitTimeout)
	defer cancel()
	var last T
	err := e.Controller().Engine().Await(ctx, func(*model.World) bool {
		r := e.send("GET", path, "")
		var v T
		if json.Unmarshal(r.body, &v) != nil {
			return false
		}
		last = v
		return cond(v)
	})
	if err != nil {
		return last, fmt.Errorf("timed out waiting for %s; last value: %+v", path, last)
	}
	return last, nil
}
