package request

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/destruction"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// maxParallelQuestions bounds the questions of a request that destroys many disks.
	maxParallelQuestions = 64
	// maxQuestionRounds bounds how often the nodes are asked while other requests add replicas.
	maxQuestionRounds = 4
)

// apply commits the change of a request. If the change destroys data, it asks the nodes first, so that a refused
// request leaves nothing pending.
func (s *Service) apply(ctx context.Context, r *route.Request, change func(*model.Tx) error) (engine.Outcome, error) {
	answers := destruction.Answers{}
	for round := 0; ; round++ {
		var open []destruction.Question
		// The result is awaited even if the client has disconnected, because the caller continues from it.
		out, err := s.Engine.Do(context.WithoutCancel(ctx), r.Actor, func(tx *model.Tx) error {
			if err := change(tx); err != nil {
				return err
			}
			// A change that prepares another destroys only snapshots, about which nodes are not asked.
			prepared, err := preparedChange(r, tx)
			if err != nil {
				return err
			}
			checked := cmp.Or(prepared, tx)
			open = slices.DeleteFunc(destruction.Questions(checked), func(q destruction.Question) bool {
				_, isAnswered := answers[q]
				return isAnswered
			})
			if len(open) > 0 {
				return apierror.New(v1.FailResourceBusy, "Resource '%s' was not changed.", open[0].Resource).
					Because("its replicas changed while their nodes were checked").Fix("Repeat the command.")
			}
			return destruction.Confirm(checked, answers)
		})
		if len(open) == 0 || round == maxQuestionRounds {
			return out, err
		}
		for batch := range slices.Chunk(open, maxParallelQuestions) {
			s.askAll(ctx, batch, answers)
		}
	}
}

func (s *Service) askAll(ctx context.Context, questions []destruction.Question, answers destruction.Answers) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, q := range questions {
		wg.Go(func() {
			answer := s.ask(ctx, q)
			if q.FindUsers && answer.Use != "" {
				// udev and monitoring tools open devices briefly at any time.
				select {
				case <-ctx.Done():
				case <-time.After(closeTimeout / 2):
					if again := s.ask(ctx, q); again.StorageProblem == "" {
						answer = again
					}
				}
			}
			mu.Lock()
			defer mu.Unlock()
			answers[q] = answer
		})
	}
	wg.Wait()
}

// ask returns a node's present view of its replica. A node that does not respond is no substitute for another disk,
// because scans hang on dead disks. Like an offline node, it checks for users before it destroys its own disk.
func (s *Service) ask(ctx context.Context, q destruction.Question) wire.Observation {
	ctx, cancel := context.WithTimeout(ctx, planTimeout)
	defer cancel()
	if peer, online := s.Satellites.Peer(q.Node); online {
		if response, err := peer.Plan(ctx, wire.PlanRequest{Observe: &q.ObserveRequest}); err == nil {
			return response.Observation
		}
	}
	return wire.Observation{StorageProblem: "its satellite does not respond"}
}

// checkOpened returns an error if a deletion has been canceled since its commit, because a device was opened.
func (s *Service) checkOpened(r *route.Request, out engine.Outcome) error {
	if !strings.HasPrefix(r.Route.Pattern, http.MethodDelete) {
		return nil // the deletion is that of another request
	}
	for _, name := range out.Touched.Definitions {
		if op := destruction.FindOpened(out.World, s.World(), name); op != nil {
			return operation.ErrorOf(op)
		}
	}
	return nil
}
