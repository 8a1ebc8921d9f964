package main

import (
	"context"
	"encoding/json"
	"fmt"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/satellite/server"
)

// shadowCommand is what 'holdfast adopt' runs on a node: it reads a PlanRequest and prints a
// PlanResponse with the differences between the request and this machine.
const shadowCommand = "shadow"

func shadow(st daemon.Streams, args []string) int {
	s, err := load(args)
	if code, goOn := daemon.Opening(st, program, version.Get().String(), s, err); !goOn {
		return code
	}
	var request wire.PlanRequest
	if err := json.NewDecoder(st.In).Decode(&request); err != nil {
		return daemon.Fail(st.Err, daemon.ExitUsage, program, fmt.Errorf("read what the node shall have, which 'holdfast adopt shadow' sends: %w", err))
	}
	steps := server.Differences(context.Background(), oshost.New(), s.Handlers, request.Set)
	if err := json.NewEncoder(st.Out).Encode(wire.PlanResponse{Steps: steps}); err != nil {
		return daemon.Fail(st.Err, daemon.ExitCritical, program, err)
	}
	return daemon.ExitOK
}
