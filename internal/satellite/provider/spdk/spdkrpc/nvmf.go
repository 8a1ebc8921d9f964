package spdkrpc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// modelNumber identifies the subsystems that Holdfast created.
const modelNumber = "Holdfast"

type listener struct {
	Transport string `json:"trtype"`
	Family    string `json:"adrfam"`
	Address   string `json:"traddr"`
	Port      string `json:"trsvcid"`
}

func (l listener) String() string {
	return strings.ToLower(l.Transport) + " " + l.Address + " " + l.Port
}

type subsystem struct {
	NQN        string
	Serial     string     `json:"serial_number"`
	Model      string     `json:"model_number"`
	Listeners  []listener `json:"listen_addresses"`
	AnyHost    bool       `json:"allow_any_host"`
	Hosts      []host
	Namespaces []namespace
}

type host struct{ NQN string }

type namespace struct {
	NSID int
	Bdev string `json:"bdev_name"`
}

// export is a desired namespace and its subsystem.
type export struct {
	listener
	nqn, serial, uuid string
	nsid              int
	// hosts may connect, or every host if anyHost is set.
	hosts   []string
	anyHost bool
}

func (e Endpoint) subsystems(ctx context.Context) (all []subsystem, err error) {
	err = e.call(ctx, "nvmf_get_subsystems", nil, &all)
	return all, err
}

// findExport returns the Holdfast subsystem that exports a device, and the namespace ID. The ID is 0 if there
// is no such subsystem.
func findExport(all []subsystem, b bdev) (subsystem, int) {
	for _, s := range all {
		for _, n := range s.Namespaces {
			if n.Bdev == b.Name && s.Model == modelNumber {
				return s, n.NSID
			}
		}
	}
	return subsystem{}, 0
}

// export creates the subsystem, namespace, transport and listener if they are missing, and selects the hosts.
func (e Endpoint) export(ctx context.Context, alias string, x export) error {
	b, err := e.bdev(ctx, alias)
	if err != nil {
		return err
	}
	s, err := e.ensureSubsystem(ctx, x)
	if err != nil {
		return err
	}
	// One host that cannot be admitted must not keep the others from their data.
	return errors.Join(e.admit(ctx, s, x), e.serve(ctx, s, b, x))
}

// serve adds the namespace and the listener to a subsystem.
func (e Endpoint) serve(ctx context.Context, s subsystem, b bdev, x export) error {
	if _, nsid := findExport([]subsystem{s}, b); nsid == 0 {
		ns := params{"bdev_name": b.Name, "nsid": x.nsid, "uuid": x.uuid}
		if err := e.call(ctx, "nvmf_subsystem_add_ns", params{"nqn": x.nqn, "namespace": ns}, nil); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(s.Listeners, func(l listener) bool { return l.String() == x.String() }) {
		return nil
	}
	x.Family = "IPv4"
	if strings.Contains(x.Address, ":") {
		x.Family = "IPv6"
	}
	// This fails if the transport already exists, so the error matters only if adding the listener also
	// fails.
	transportErr := e.call(ctx, "nvmf_create_transport", params{"trtype": x.Transport}, nil)
	if err := e.call(ctx, "nvmf_subsystem_add_listener", params{
		"nqn":            x.nqn,
		"listen_address": x.listener,
	}, nil); err != nil {
		return errors.Join(transportErr,
			fmt.Errorf("cannot listen on %s (properties NVMe/TRType, NVMe/PrefNic and NVMe/Port): %w", x.listener, err))
	}
	return nil
}

func (e Endpoint) ensureSubsystem(ctx context.Context, x export) (subsystem, error) {
	all, err := e.subsystems(ctx)
	if err != nil {
		return subsystem{}, err
	}
	i := slices.IndexFunc(all, func(s subsystem) bool { return s.NQN == x.nqn })
	if i < 0 {
		return subsystem{AnyHost: x.anyHost}, e.call(ctx, "nvmf_create_subsystem", params{
			"nqn":            x.nqn,
			"serial_number":  x.serial,
			"model_number":   modelNumber,
			"allow_any_host": x.anyHost,
		}, nil)
	}
	if all[i].Serial != x.serial {
		return subsystem{}, fmt.Errorf("subsystem %s exists with a foreign serial number; "+
			"remove it if it is not needed, or rename the resource", x.nqn)
	}
	return all[i], nil
}

// unexport removes the namespace of a volume. If it is the last namespace, unexport removes the subsystem.
func (e Endpoint) unexport(ctx context.Context, alias string) error {
	b, err := e.bdev(ctx, alias)
	if err != nil {
		return err
	}
	all, err := e.subsystems(ctx)
	s, nsid := findExport(all, b)
	switch {
	case err != nil || nsid == 0:
		return err
	case len(s.Namespaces) == 1:
		return e.call(ctx, "nvmf_delete_subsystem", params{"nqn": s.NQN}, nil)
	}
	return e.call(ctx, "nvmf_subsystem_remove_ns", params{"nqn": s.NQN, "nsid": nsid}, nil)
}
