package server

import (
	"context"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	"github.com/holdfast-storage/holdfast/internal/satellite/diskstats"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// inspector reads the local DRBD state and the I/O counters of resources.
type inspector struct {
	host    hostio.Host
	agent   *agent.Agent
	sampler *diskstats.Sampler
}

// Stats implements ctrllink.Inspector.
func (i inspector) Stats(ctx context.Context) (wire.StatsResponse, error) {
	return i.sampler.Sample(ctx, i.agent.LatestReports())
}

// Inspect implements ctrllink.Inspector.
func (i inspector) Inspect(ctx context.Context, resource string) (wire.InspectResponse, error) {
	for _, r := range i.agent.CurrentSet().Resources {
		if r.Name == resource {
			return drbd.Inspect(ctx, i.host, &r)
		}
	}
	return wire.InspectResponse{}, apierror.New(v1.FailNotFoundResource, "The satellite does not know resource '%s'.",
		resource).
		Because("it has not received the latest instructions yet").Fix("Try again in a moment.")
}

func counterReader(h hostio.Host) diskstats.CounterReader {
	return func(ctx context.Context) (map[diskstats.VolumeID]diskstats.PeerCounters, error) {
		result, err := hostio.RunChecked(ctx, h, hostio.Command("drbdsetup", "status", "--json", "--statistics"))
		if err != nil {
			return nil, err
		}
		states, err := drbd.ParseStatus(result.Stdout)
		if err != nil {
			return nil, err
		}
		out := map[diskstats.VolumeID]diskstats.PeerCounters{}
		for name, s := range states {
			for number := range s.Devices {
				counters := diskstats.PeerCounters{}
				for peer, c := range s.Connections {
					counters[peer] = [2]int64{c.Volumes[number].SentKiB, c.Volumes[number].ReceivedKiB}
				}
				out[diskstats.VolumeID{Resource: name, Number: number}] = counters
			}
		}
		return out, nil
	}
}
