package embedded

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// promoteInterval is how often a member checks for learners that have caught up.
const promoteInterval = 2 * time.Second

// promoteLearners promotes learners to voting members as soon as they have all the data.
func (s *Store) promoteLearners(ctx context.Context, dir Dir) {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{dir.source().URL}, Logger: zap.NewNop()})
	if err != nil {
		return // another controller will do it
	}
	defer c.Close()
	t := time.NewTicker(promoteInterval)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		// Reading the local member list needs no request to other members.
		for _, m := range s.server.Server.Cluster().Members() {
			if m.IsLearner && m.Name != "" {
				// Promoting a learner that has not caught up fails, and is retried at the next tick.
				reqCtx, cancel := context.WithTimeout(ctx, promoteInterval)
				_, _ = c.MemberPromote(reqCtx, uint64(m.ID))
				cancel()
			}
		}
	}
}
