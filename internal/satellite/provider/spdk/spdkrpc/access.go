package spdkrpc

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

func (s subsystem) hostNames() (names []string) {
	for _, h := range s.Hosts {
		names = append(names, h.NQN)
	}
	slices.Sort(names)
	return names
}

// admit selects the hosts that may connect to a subsystem. A name that SPDK rejects does not leave it open.
func (e Endpoint) admit(ctx context.Context, s subsystem, x export) error {
	var errs []error
	call := func(method, key string, value any) {
		if err := e.call(ctx, method, params{"nqn": x.nqn, key: value}, nil); err != nil {
			errs = append(errs, fmt.Errorf("cannot apply %s=%v to subsystem %s: %w", key, value, x.nqn, err))
		}
	}
	have := s.hostNames()
	for _, name := range x.hosts {
		if !slices.Contains(have, name) { // newer versions reject a duplicate
			call("nvmf_subsystem_add_host", "host", name)
		}
	}
	if s.AnyHost != x.anyHost {
		call("nvmf_subsystem_allow_any_host", "allow_any_host", x.anyHost)
	}
	for _, name := range have {
		// Unlike the kernel, SPDK disconnects a host that is removed, even if it admits any host.
		if !x.anyHost && !slices.Contains(x.hosts, name) {
			call("nvmf_subsystem_remove_host", "host", name)
		}
	}
	return errors.Join(errs...)
}
