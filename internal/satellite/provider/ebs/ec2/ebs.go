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

// Tags of volumes. The first is LINSTOR's: pool, resource and number.
const (
	tagName = "LinstorID"
	tagUUID = "holdfast.uuid"
	tagHost = "holdfast.host"
)

// TargetHost is the Host of a Machine that stands for the zone: it is no instance, and makes volumes for
// instances to attach. No host has such a name.
const TargetHost = "@target"

// Volume is a volume of this machine.
type Volume struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	// UUID is the identity that Holdfast has given it; empty for a volume that it has not made.
	UUID string `json:"uuid,omitempty"`
	GiB  int64  `json:"gib"`
	// Path is the device; empty while the volume is not attached here.
	Path string `json:"path,omitempty"`
	Open bool   `json:"open,omitempty"`
	// Elsewhere is another machine that has the volume.
	Elsewhere string `json:"elsewhere,omitempty"`
	// Borrowed volumes belong to an EBS target; an instance only attaches and detaches them.
	Borrowed bool `json:"borrowed,omitempty"`
}

// Machine is the instance that volumes are attached to.
type Machine struct {
	Access
	// Instance is its identity at EC2, and Host its name: a machine that replaces another one
	// under the same name has its volumes.
	Instance, Host string
	// Find gives the device of an attached volume, by its identity and by the name that it was
	// attached as, and tells whether something uses it; an empty path while it is not there.
	Find func(id, device string) (path string, open bool, err error)
	// Pause is the time between two looks at something that takes a while.
	Pause time.Duration
}

// List has the volumes of a pool.
func (m Machine) List(ctx context.Context, pool string) ([]Volume, error) {
	all, err := m.describe(ctx, "availability-zone", m.Zone, "tag-key", tagName)
	if err != nil {
		return nil, err
	}
	out := []Volume{}
	for _, v := range all {
		name, of := strings.CutPrefix(v.tag(tagName), pool+"/")
		borrowed := v.tag(tagHost) == TargetHost && m.Host != TargetHost
		if borrowed {
			_, name, of = strings.Cut(v.tag(tagName), "/")
		}
		if !of || v.Status == "deleting" || v.Status == "deleted" {
			continue
		}
		shown := Volume{ID: v.ID, Name: name, UUID: v.tag(tagUUID), GiB: v.GiB, Borrowed: borrowed}
		here := borrowed || v.tag(tagHost) == m.Host
		for _, a := range v.Attached {
			if a.Instance != m.Instance {
				shown.Elsewhere = a.Instance
				continue
			}
			here = true
			if shown.Path, shown.Open, err = m.Find(v.ID, a.Device); err != nil {
				return nil, err
			}
		}
		if here {
			out = append(out, shown)
		}
	}
	slices.SortFunc(out, func(a, b Volume) int { return strings.Compare(a.Name+a.ID, b.Name+b.ID) })
	return out, nil
}

// own finds the volume with a name; nil for none. Any other one of that name is an error.
func (m Machine) own(ctx context.Context, pool, name, uuid string) (*Volume, error) {
	all, err := m.List(ctx, pool)
	if err != nil {
		return nil, err
	}
	for _, v := range all {
		if v.Borrowed && v.UUID != uuid {
			continue
		}
		if v.Name == name && v.UUID != uuid {
			return nil, fmt.Errorf("the volume %s has the name %s/%s and another identity", v.ID, pool, name)
		}
		if v.Name == name {
			return &v, nil
		}
	}
	return nil, nil
}

// Wish is a volume that is to be made.
type Wish struct {
	Pool, Name, UUID, Type string
	GiB                    int64
	Tags                   map[string]string
}

// Create makes a volume, and attaches it. What an earlier call has begun is completed.
func (m Machine) Create(ctx context.Context, w Wish) error {
	have, err := m.own(ctx, w.Pool, w.Name, w.UUID)
	if err != nil {
		return err
	}
	if have == nil {
		tags := maps.Clone(w.Tags)
		if tags == nil {
			tags = map[string]string{}
		}
		tags[tagName], tags[tagUUID], tags[tagHost] = w.Pool+"/"+w.Name, w.UUID, m.Host
		params := url.Values{"AvailabilityZone": {m.Zone}, "Size": {strconv.FormatInt(w.GiB, 10)}, "VolumeType": {w.Type},
			"TagSpecification.1.ResourceType": {"volume"}}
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

// maxTokens bounds how often a volume with one identity can be created again after it was deleted.
const maxTokens = 32

// createOnce creates a volume with an idempotency token that does not depend on the time, so that a retry
// after a lost response never creates a second volume. A token is spent only when its volume was deleted.
func (m Machine) createOnce(ctx context.Context, uuid string, params url.Values) error {
	for n := range maxTokens {
		params.Set("ClientToken", uuid+"-"+strconv.Itoa(n))
		var v cloudVolume
		err := m.call(ctx, "CreateVolume", params, &v)
		if r, ok := errors.AsType[*Refusal](err); ok && r.Code == "IdempotentParameterMismatch" {
			continue
		}
		if err != nil || v.Status != "deleting" && v.Status != "deleted" {
			return err
		}
	}
	return fmt.Errorf("the volume %s was deleted %d times; delete the replica and create it again", uuid, maxTokens)
}

// Attach attaches a volume, and waits for its device.
func (m Machine) Attach(ctx context.Context, pool, name, uuid string) error {
	asked := false
	return m.until(ctx, func() (bool, error) {
		v, err := m.own(ctx, pool, name, uuid)
		if err != nil || v == nil {
			return false, err
		}
		if v.Path != "" {
			return true, nil
		}
		if v.Elsewhere != "" {
			return false, fmt.Errorf("the volume %s is attached to the machine %s", v.ID, v.Elsewhere)
		}
		if asked {
			return false, nil
		}
		device, err := m.freeName(ctx)
		if err != nil {
			return false, err
		}
		err = m.call(ctx, "AttachVolume", url.Values{"VolumeId": {v.ID}, "InstanceId": {m.Instance}, "Device": {device}}, nil)
		if r, ok := errors.AsType[*Refusal](err); ok && r.Code == "IncorrectState" {
			return false, nil // it is still being made
		}
		asked = err == nil
		return false, err
	})
}

// freeName is a device name that no volume of the machine was attached as.
func (m Machine) freeName(ctx context.Context) (string, error) {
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
	return "", errors.New("no name is left for another device; the machine has too many volumes")
}

// Grow makes a volume larger, and waits until the device is.
func (m Machine) Grow(ctx context.Context, pool, name, uuid string, gib int64) error {
	v, err := m.own(ctx, pool, name, uuid)
	if err != nil || v == nil || v.GiB >= gib {
		return err
	}
	return m.call(ctx, "ModifyVolume", url.Values{"VolumeId": {v.ID}, "Size": {strconv.FormatInt(gib, 10)}}, nil)
}

// Mark gives an identity to a volume that has none.
func (m Machine) Mark(ctx context.Context, pool, name, uuid string) error {
	v, err := m.own(ctx, pool, name, "")
	if err != nil || v == nil {
		return err
	}
	return m.call(ctx, "CreateTags", url.Values{"ResourceId.1": {v.ID}, "Tag.1.Key": {tagUUID}, "Tag.1.Value": {uuid},
		"Tag.2.Key": {tagHost}, "Tag.2.Value": {m.Host}}, nil)
}

// Delete detaches a volume, and deletes it unless it is borrowed.
func (m Machine) Delete(ctx context.Context, pool, name, uuid string) error {
	asked := false
	return m.until(ctx, func() (bool, error) {
		v, err := m.own(ctx, pool, name, uuid)
		switch {
		case err != nil || v == nil:
			return true, err
		case v.Borrowed && v.Path == "":
			return true, nil
		case v.Open:
			return false, fmt.Errorf("something uses %s", v.Path)
		case v.Elsewhere != "":
			return false, fmt.Errorf("the volume %s is attached to the machine %s", v.ID, v.Elsewhere)
		case v.Path != "" && asked:
			return false, nil
		case v.Path != "":
			asked = true
			return false, m.call(ctx, "DetachVolume", url.Values{"VolumeId": {v.ID}, "InstanceId": {m.Instance}}, nil)
		}
		err = m.call(ctx, "DeleteVolume", url.Values{"VolumeId": {v.ID}}, nil)
		if r, ok := errors.AsType[*Refusal](err); ok && (r.Code == "VolumeInUse" || r.Code == "IncorrectState") {
			return false, nil // it is still being detached
		}
		return err == nil, err
	})
}

// until tries something until it is done.
func (m Machine) until(ctx context.Context, done func() (bool, error)) error {
	tick := time.NewTicker(m.Pause)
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
