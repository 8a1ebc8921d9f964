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

// shadowCommand is the subcommand that 'holdfast adopt' runs on a node. It reads a PlanRequest and prints a
// PlanResponse with the differences between the requested state and the node.
const shadowCommand = "shadow"

func runShadow(st daemon.Streams, args []string) int {
	s, err := load(args)
	if code, proceed := daemon.HandleStartup(st, binaryName, version.Get().String(), s, err); !proceed {
		return code
	}
	var request wire.PlanRequest
	if err := json.NewDecoder(st.In).Decode(&request); err != nil {
		return daemon.Fail(st.Err, daemon.ExitUsage, binaryName,
			fmt.Errorf("cannot read the desired state sent by 'holdfast adopt shadow': %w", err))
	}
	steps := server.Differences(context.Background(), oshost.New(), s.Handlers, request.Set)
	if err := json.NewEncoder(st.Out).Encode(wire.PlanResponse{Steps: steps}); err != nil {
		return daemon.Fail(st.Err, daemon.ExitCritical, binaryName, err)
	}
	return daemon.ExitOK
}
