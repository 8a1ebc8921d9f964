//go:build linux

package drbdcompat

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/mdlayher/genetlink"
	"github.com/mdlayher/netlink"
)

// Numbers of DRBD's generic netlink interface (linux/drbd_genl.h).
const (
	cmdChangePeerDevice = 43

	attrContext  = 2
	attrVolume   = 1
	attrResource = 2
	attrPeer     = 6

	attrPeerDeviceOptions        = 27
	attrResyncWithoutReplication = 8

	// Each message starts with a minor number, followed by flags in a request and a return code in a reply.
	headerBytes = 8
	noMinor     = math.MaxUint32
	noError     = 101
)

// kernelTimeout is longer than a cluster-wide state change, which holds the resource's lock for up to 30 seconds.
const kernelTimeout = 45 * time.Second

type peerDevice struct {
	resource     string
	peer, volume int
}

// turnOff changes the option, and no other.
func turnOff(ctx context.Context, devices []peerDevice) error {
	ctx, cancel := context.WithTimeout(ctx, kernelTimeout)
	defer cancel()
	// The kernel waits for the lock within the system call, where a deadline of the socket has no effect.
	done := make(chan error, 1)
	go func() { done <- sendRequests(devices) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("DRBD has not responded: %w", ctx.Err())
	}
}

func sendRequests(devices []peerDevice) (err error) {
	conn, err := genetlink.Dial(nil)
	if err != nil {
		return fmt.Errorf("cannot open a netlink socket: %w", err)
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	family, err := conn.GetFamily("drbd")
	if err != nil {
		return fmt.Errorf("cannot find DRBD's netlink family: %w", err)
	}
	for _, d := range devices {
		if err := sendRequest(conn, family, d); err != nil {
			return fmt.Errorf("volume %d of peer %d: %w", d.volume, d.peer, err)
		}
	}
	return nil
}

func sendRequest(conn *genetlink.Conn, family genetlink.Family, d peerDevice) error {
	data, err := encodeRequest(d)
	if err != nil {
		return err
	}
	header := genetlink.Header{Command: cmdChangePeerDevice, Version: family.Version}
	replies, err := conn.Execute(genetlink.Message{Header: header, Data: data}, family.ID, netlink.Request)
	if err != nil {
		return err
	}
	if len(replies) != 1 || len(replies[0].Data) < headerBytes {
		return errors.New("the reply has no return code")
	}
	if code := binary.NativeEndian.Uint32(replies[0].Data[4:]); code != noError {
		return fmt.Errorf("kernel error %d", code)
	}
	return nil
}

func encodeRequest(d peerDevice) ([]byte, error) {
	encoder := netlink.NewAttributeEncoder()
	encoder.Nested(attrContext, func(e *netlink.AttributeEncoder) error {
		e.String(attrResource, d.resource)
		e.Uint32(attrPeer, uint32(d.peer))
		e.Uint32(attrVolume, uint32(d.volume))
		return nil
	})
	encoder.Nested(attrPeerDeviceOptions, func(e *netlink.AttributeEncoder) error {
		e.Uint8(attrResyncWithoutReplication, 0)
		return nil
	})
	attributes, err := encoder.Encode()
	if err != nil {
		return nil, err
	}
	header := binary.NativeEndian.AppendUint32(nil, noMinor)
	header = binary.NativeEndian.AppendUint32(header, 0)
	return append(header, attributes...), nil
}
