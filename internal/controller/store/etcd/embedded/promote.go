package embedded

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// promoteEvery is how often members look for new ones that have all the data.
const promoteEvery = 2 * time.Second

// promote gives new members their vote as soon as they have the data.
func (s *Store) promote(ctx context.Context, f Folder) {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{f.source().URL}, Logger: zap.NewNop()})
	if err != nil {
		return // the next controller does it
	}
	defer c.Close()
	t := time.NewTicker(promoteEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		// The list of this host's member costs no question to others.
		for _, m := range s.server.Server.Cluster().Members() {
			if m.IsLearner && m.Name != "" {
				// One that is not ready yet is refused, and tried again.
				call, cancel := context.WithTimeout(ctx, promoteEvery)
				_, _ = c.MemberPromote(call, uint64(m.ID))
				cancel()
			}
		}
	}
}
