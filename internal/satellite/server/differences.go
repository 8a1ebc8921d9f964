package server

import (
	"context"
	"log/slog"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	layers "github.com/holdfast-storage/holdfast/internal/satellite/layer/all"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/all"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Differences compares a host with a desired state, without a running satellite and without changing anything.
// handlers lists the additional executables that DRBD may run; see Config.Handlers.
func Differences(ctx context.Context, host hostio.Host, handlers []string, set wire.Set) []wire.PlanStep {
	return agent.New(agent.Config{
		Host:      host,
		Providers: all.Providers(),
		Layers:    layers.Layers(handlers...),
		Finishers: layers.Finishers(),
		Log:       slog.New(slog.DiscardHandler),
	}).Differences(ctx, set)
}
