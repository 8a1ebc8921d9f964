package shipping

import (
	"context"
	"fmt"
	"sync"
)

// uploader uploads parts concurrently and records the progress in part order. The recorded parts are known to
// be stored; later parts may have been stored as well.
type uploader struct {
	*sendState

	mu sync.Mutex
	// recordedParts is the number of recorded parts. outOfOrder holds, by number, the parts that finished
	// before an earlier part.
	recordedParts int
	outOfOrder    map[int]Part
}

func (u *uploader) put(ctx context.Context, number int, p Part, data []byte) error {
	sum := sumOf(data)
	err := u.Retry.Do(ctx, func() (err error) {
		p.Tag, err = u.Store.PutPart(ctx, u.key, u.progress.ID, number, data, sum)
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot send part %d of object %s: %w", number, u.key, err)
	}
	p.Bytes, p.Sum = int64(len(data)), sum[:]
	u.notify(u.OnSent, p.Bytes)
	return u.record(number, p)
}

func (u *uploader) record(number int, p Part) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.outOfOrder == nil {
		u.outOfOrder = map[int]Part{}
	}
	u.outOfOrder[number] = p
	before := u.recordedParts
	for {
		p, arrived := u.outOfOrder[u.recordedParts+1]
		if !arrived {
			break
		}
		delete(u.outOfOrder, u.recordedParts+1)
		u.recordedParts++
		u.progress.Parts = append(u.progress.Parts, p)
	}
	if u.recordedParts == before {
		return nil
	}
	return u.save(u.progress)
}
