package effects

import (
	"context"
	"fmt"
	"sort"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
)

// listDevicesTimeout limits how long listing devices may take.
const listDevicesTimeout = 30 * time.Second

func (s *Service) unusedDevices(ctx context.Context, node string) ([]wire.PhysicalDevice, error) {
	peer, ok := s.Satellites.Peer(node)
	if !ok {
		return nil, apicall.OfflineError(s.World(), node)
	}
	ctx, cancel := context.WithTimeout(ctx, listDevicesTimeout)
	defer cancel()
	a, err := peer.Physical(ctx, wire.PhysicalRequest{Fence: s.Satellites.Fence()})
	if err != nil {
		return nil, runtime.SatelliteError(node, err)
	}
	return a.Devices, nil
}

func (s *Service) listNodeDevices(ctx context.Context, r *route.Request) ([]v1.PhysicalStorageNode, error) {
	n, err := apicall.FindNode(s.World(), r.Param("node"))
	if err != nil {
		return nil, err
	}
	devs, err := s.unusedDevices(ctx, n.Name)
	if err != nil {
		return nil, err
	}
	out := []v1.PhysicalStorageNode{}
	for _, d := range devs {
		out = append(out, v1.PhysicalStorageNode{
			Size:       d.SizeBytes,
			Rotational: d.Rotational,
			Device:     d.Device,
			Model:      d.Model,
			Serial:     d.Serial,
			WWN:        d.WWN,
		})
	}
	return out, nil
}

// listAllDevices queries all online nodes concurrently and groups their unused devices by size and type.
func (s *Service) listAllDevices(ctx context.Context, r *route.Request) ([]v1.PhysicalStorage, error) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	groups := map[string]*v1.PhysicalStorage{}
	for n := range s.World().Nodes.All {
		if _, ok := s.Satellites.Peer(n.Name); !ok {
			continue
		}
		wg.Go(func() {
			devs, err := s.unusedDevices(ctx, n.Name)
			if err != nil {
				s.Log.Warn("cannot list unused devices", "node", n.Name, "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for _, d := range devs {
				addDevice(groups, n.Name, d)
			}
		})
	}
	wg.Wait()
	out := []v1.PhysicalStorage{}
	for _, g := range groups {
		out = append(out, *g)
	}
	sort.Slice(out, func(i, j int) bool {
		if out[i].Size != out[j].Size {
			return out[i].Size > out[j].Size
		}
		return !out[i].Rotational && out[j].Rotational
	})
	return route.Page(r, out), nil
}

func addDevice(groups map[string]*v1.PhysicalStorage, node string, d wire.PhysicalDevice) {
	key := fmt.Sprint(d.SizeBytes, d.Rotational)
	g, ok := groups[key]
	if !ok {
		g = &v1.PhysicalStorage{
			Size:       d.SizeBytes,
			Rotational: d.Rotational,
			Nodes:      map[string][]v1.PhysicalStorageDevice{},
		}
		groups[key] = g
	}
	g.Nodes[node] = append(g.Nodes[node], v1.PhysicalStorageDevice{
		Device: d.Device,
		Model:  d.Model,
		Serial: d.Serial,
		WWN:    d.WWN,
	})
}
