package shipping

import (
	"context"
	"fmt"
	"sync"
)

// uploader sends parts side by side, and keeps the progress in their order: what is noted can
// be relied on, though later parts may have arrived as well.
type uploader struct {
	*sending

	mu sync.Mutex
	// next is the number of parts that are noted; early are those that arrived before their
	// turn, by number.
	next  int
	early map[int]Part
}

func (u *uploader) put(ctx context.Context, number int, p Part, data []byte) error {
	sum := sumOf(data)
	err := u.Patience.Try(ctx, func() (err error) {
		p.Tag, err = u.Store.PutPart(ctx, u.key, u.progress.ID, number, data, sum)
		return err
	})
	if err != nil {
		return fmt.Errorf("send part %d of object %s: %w", number, u.key, err)
	}
	p.Bytes, p.Sum = int64(len(data)), sum[:]
	u.tell(u.Sent, p.Bytes)
	return u.note(number, p)
}

func (u *uploader) note(number int, p Part) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.early == nil {
		u.early = map[int]Part{}
	}
	u.early[number] = p
	before := u.next
	for {
		p, arrived := u.early[u.next+1]
		if !arrived {
			break
		}
		delete(u.early, u.next+1)
		u.next++
		u.progress.Parts = append(u.progress.Parts, p)
	}
	if u.next == before {
		return nil
	}
	return u.save(u.progress)
}
