package ec2

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Volume tags. tagName is LINSTOR's tag and holds the pool, resource and volume number.
const (
	tagName = "LinstorID"
	tagUUID = "holdfast.uuid"
	tagHost = "holdfast.host"
)

// TargetHost is the Host of a Machine that represents the availability zone. Such a Machine is not an
// instance; it creates volumes for instances to attach. No real host can have this name.
const TargetHost = "@target"

// Volume is an EBS volume that belongs to a Machine.
type Volume struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	// UUID is Holdfast's ownership tag. It is empty for a volume that Holdfast did not create.
	UUID string `json:"uuid,omitempty"`
	GiB  int64  `json:"gib"`
	// Path is the device path. It is empty while the volume is not attached to this instance.
	Path string `json:"path,omitempty"`
	Open bool   `json:"open,omitempty"`
	// OtherInstance is the ID of another instance to which the volume is attached.
	OtherInstance string `json:"elsewhere,omitempty"`
	// OwnedByTarget is true for a volume that belongs to an EBS target. An instance only attaches and
	// detaches such a volume.
	OwnedByTarget bool `json:"borrowed,omitempty"`
}

// Machine is the EC2 instance that volumes are attached to.
type Machine struct {
	Access
	// Instance is the EC2 instance ID, and Host is the host name. An instance that replaces another instance
	// with the same host name inherits its volumes.
	Instance, Host string
	// FindDevice returns the device of an attached volume, given the volume ID and the device name with which
	// it was attached, and reports whether the device is in use. The path is empty if the device does not
	// exist yet.
	FindDevice func(id, device string) (path string, open bool, err error)
	// PollInterval is the interval at which slow operations are polled.
	PollInterval time.Duration
}

// List returns the volumes of a pool.
func (m Machine) List(ctx context.Context, pool string) ([]Volume, error) {
	all, err := m.describe(ctx, "availability-zone", m.Zone, "tag-key", tagName)
	if err != nil {
		return nil, err
	}
	out := []Volume{}
	for _, v := range all {
		name, inPool := strings.CutPrefix(v.tag(tagName), pool+"/")
		ownedByTarget := v.tag(tagHost) == TargetHost && m.Host != TargetHost
		if ownedByTarget {
			_, name, inPool = strings.Cut(v.tag(tagName), "/")
		}
		if !inPool || v.Status == "deleting" || v.Status == "deleted" {
			continue
		}
		vol := Volume{ID: v.ID, Name: name, UUID: v.tag(tagUUID), GiB: v.GiB, OwnedByTarget: ownedByTarget}
		isLocal := ownedByTarget || v.tag(tagHost) == m.Host
		for _, a := range v.Attached {
			if a.Instance != m.Instance {
				vol.OtherInstance = a.Instance
				continue
			}
			isLocal = true
			if vol.Path, vol.Open, err = m.FindDevice(v.ID, a.Device); err != nil {
				return nil, err
			}
		}
		if isLocal {
			out = append(out, vol)
		}
	}
	slices.SortFunc(out, func(a, b Volume) int { return strings.Compare(a.Name+a.ID, b.Name+b.ID) })
	return out, nil
}

// findOwned returns the volume with the given name and UUID, or nil if there is none. A volume with that name
// and a different UUID is an error.
func (m Machine) findOwned(ctx context.Context, pool, name, uuid string) (*Volume, error) {
	all, err := m.List(ctx, pool)
	if err != nil {
		return nil, err
	}
	for _, v := range all {
		if v.OwnedByTarget && v.UUID != uuid {
			continue
		}
		if v.Name == name && v.UUID != uuid {
			return nil, fmt.Errorf("volume %s has the name %s/%s but a different UUID", v.ID, pool, name)
		}
		if v.Name == name {
			return &v, nil
		}
	}
	return nil, nil
}

// CreateRequest describes a volume to create.
type CreateRequest struct {
	Pool, Name, UUID, Type string
	GiB                    int64
	Tags                   map[string]string
}

// Create creates a volume and attaches it. It completes the work of an earlier call that was interrupted.
func (m Machine) Create(ctx context.Context, w CreateRequest) error {
	have, err := m.findOwned(ctx, w.Pool, w.Name, w.UUID)
	if err != nil {
		return err
	}
	if have == nil {
		tags := maps.Clone(w.Tags)
		if tags == nil {
			tags = map[string]string{}
		}
		tags[tagName], tags[tagUUID], tags[tagHost] = w.Pool+"/"+w.Name, w.UUID, m.Host
		params := url.Values{
			"AvailabilityZone":                {m.Zone},
			"Size":                            {strconv.FormatInt(w.GiB, 10)},
			"VolumeType":                      {w.Type},
			"TagSpecification.1.ResourceType": {"volume"},
		}
		for i, key := range slices.Sorted(maps.Keys(tags)) {
			n := "TagSpecification.1.Tag." + strconv.Itoa(i+1)
			params.Set(n+".Key", key)
			params.Set(n+".Value", tags[key])
		}
		if err := m.createOnce(ctx, w.UUID, params); err != nil {
			return err
		}
	}
	if m.Host == TargetHost {
		return nil
	}
	return m.Attach(ctx, w.Pool, w.Name, w.UUID)
}

// maxIdempotencyTokens limits how often a volume with the same UUID can be recreated after being deleted.
const maxIdempotencyTokens = 32

// createOnce creates a volume with an idempotency token that does not depend on the time, so that a retry
// after a lost response never creates a second volume. The next token is used only if the volume of the
// previous token was deleted.
func (m Machine) createOnce(ctx context.Context, uuid string, params url.Values) error {
	for n := range maxIdempotencyTokens {
		params.Set("ClientToken", uuid+"-"+strconv.Itoa(n))
		var v cloudVolume
		err := m.call(ctx, "CreateVolume", params, &v)
		if r, ok := errors.AsType[*APIError](err); ok && r.Code == "IdempotentParameterMismatch" {
			continue
		}
		if err != nil || (v.Status != "deleting" && v.Status != "deleted") {
			return err
		}
	}
	return fmt.Errorf("cannot create volume %s: the limit of %d creations per UUID is reached; "+
		"delete the replica and recreate it, which gives the volume a new UUID", uuid, maxIdempotencyTokens)
}

// Attach attaches a volume and waits for its device.
func (m Machine) Attach(ctx context.Context, pool, name, uuid string) error {
	requested := false
	return m.poll(ctx, func() (bool, error) {
		v, err := m.findOwned(ctx, pool, name, uuid)
		if err != nil || v == nil {
			return false, err
		}
		if v.Path != "" {
			return true, nil
		}
		if v.OtherInstance != "" {
			return false, fmt.Errorf("volume %s is attached to instance %s", v.ID, v.OtherInstance)
		}
		if requested {
			return false, nil
		}
		device, err := m.freeDeviceName(ctx)
		if err != nil {
			return false, err
		}
		err = m.call(ctx, "AttachVolume", url.Values{
			"VolumeId":   {v.ID},
			"InstanceId": {m.Instance},
			"Device":     {device},
		}, nil)
		if r, ok := errors.AsType[*APIError](err); ok && r.Code == "IncorrectState" {
			return false, nil // The volume is still being created.
		}
		requested = err == nil
		return false, err
	})
}

// freeDeviceName returns a device name that no attachment of this instance uses.
func (m Machine) freeDeviceName(ctx context.Context) (string, error) {
	taken, err := m.describe(ctx, "attachment.instance-id", m.Instance)
	if err != nil {
		return "", err
	}
	names := map[string]bool{}
	for _, v := range taken {
		for _, a := range v.Attached {
			names[a.Device] = true
		}
	}
	for _, prefix := range []string{"/dev/sd", "/dev/xvdb", "/dev/xvdc"} {
		for letter := 'f'; letter <= 'p'; letter++ {
			if name := prefix + string(letter); !names[name] {
				return name, nil
			}
		}
	}
	return "", errors.New("no device name is left; the instance has too many volumes")
}

// Grow requests a larger size for a volume.
func (m Machine) Grow(ctx context.Context, pool, name, uuid string, gib int64) error {
	v, err := m.findOwned(ctx, pool, name, uuid)
	if err != nil || v == nil || v.GiB >= gib {
		return err
	}
	return m.call(ctx, "ModifyVolume", url.Values{"VolumeId": {v.ID}, "Size": {strconv.FormatInt(gib, 10)}}, nil)
}

// AddOwnershipTag adds the ownership tag to a volume that has none.
func (m Machine) AddOwnershipTag(ctx context.Context, pool, name, uuid string) error {
	v, err := m.findOwned(ctx, pool, name, "")
	if err != nil || v == nil {
		return err
	}
	return m.call(ctx, "CreateTags", url.Values{"ResourceId.1": {v.ID}, "Tag.1.Key": {tagUUID}, "Tag.1.Value": {uuid},
		"Tag.2.Key": {tagHost}, "Tag.2.Value": {m.Host}}, nil)
}

// Delete detaches a volume and, unless it belongs to an EBS target, deletes it.
func (m Machine) Delete(ctx context.Context, pool, name, uuid string) error {
	requested := false
	return m.poll(ctx, func() (bool, error) {
		v, err := m.findOwned(ctx, pool, name, uuid)
		switch {
		case err != nil || v == nil:
			return true, err
		case v.OwnedByTarget && v.Path == "":
			return true, nil
		case v.Open:
			return false, fmt.Errorf("%s is in use", v.Path)
		case v.OtherInstance != "":
			return false, fmt.Errorf("volume %s is attached to instance %s", v.ID, v.OtherInstance)
		case v.Path != "" && requested:
			return false, nil
		case v.Path != "":
			requested = true
			return false, m.call(ctx, "DetachVolume", url.Values{"VolumeId": {v.ID}, "InstanceId": {m.Instance}}, nil)
		}
		err = m.call(ctx, "DeleteVolume", url.Values{"VolumeId": {v.ID}}, nil)
		if r, ok := errors.AsType[*APIError](err); ok && (r.Code == "VolumeInUse" || r.Code == "IncorrectState") {
			return false, nil // The volume is still being detached.
		}
		return err == nil, err
	})
}

// poll calls done until it reports success or an error.
func (m Machine) poll(ctx context.Context, done func() (bool, error)) error {
	tick := time.NewTicker(m.PollInterval)
	defer tick.Stop()
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}
