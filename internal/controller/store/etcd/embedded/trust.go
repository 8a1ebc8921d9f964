package embedded

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// keyTrust is the etcd key of the trust record. It is outside the controller's database, and so is never exported.
const keyTrust = "/holdfast-members/trust"

// trust is the replicated record of the members' certificates. Every member follows it on its own, so a rotation
// resumes after any crash and waits for members that are offline.
//
// A rotation replaces CA. Each member then issues itself a new certificate, which the others accept because of the
// CA's endorsement. Once all have done so, they restart one at a time and trust only the new CA.
type trust struct {
	CA certAuthority `json:"ca"`
	// Members holds the state of each member by its etcd ID.
	Members map[uint64]memberTrust `json:"members"`
	// Revoked lists the serial numbers of the certificates that are rejected.
	Revoked []string `json:"revoked,omitempty"`
}

// memberTrust is the state of one member's certificate.
type memberTrust struct {
	// Serial is the serial number of its certificate. It is empty while the member runs an earlier version.
	Serial string `json:"serial,omitempty"`
	// Invited is set until the member has replaced the certificate from its invitation.
	Invited bool `json:"invited,omitempty"`
	// Step is the member's next step in a rotation, or empty.
	Step string `json:"step,omitempty"`
}

// The steps of a rotation, as 'member list' shows them.
const (
	stepRenew   = "has the previous CA's certificate"
	stepRestart = "trusts the previous CA"
)

// waitingFor returns the IDs of the members whose next step is step, in ascending order.
func (t *trust) waitingFor(step string) []uint64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.Members)), func(id uint64) bool {
		return t.Members[id].Step != step
	})
}

func (t *trust) isRotating() bool { return len(t.waitingFor("")) < len(t.Members) }

// setMember records a member's state. A certificate that it no longer uses is revoked.
func (t *trust) setMember(id uint64, m memberTrust) {
	if old := t.Members[id].Serial; old != "" && old != m.Serial {
		t.Revoked = append(t.Revoked, old)
	}
	t.Members[id] = m
}

// dropFormerMembers revokes the certificates of the members for which isMember returns false.
func (t *trust) dropFormerMembers(isMember func(id uint64) bool) {
	for _, id := range slices.Sorted(maps.Keys(t.Members)) {
		if !isMember(id) {
			t.setMember(id, memberTrust{})
			delete(t.Members, id)
		}
	}
}

// readTrust returns the record, its encoding and its etcd revision. Before the record exists, the revision is 0
// and the CA is that in the member's directory.
func (d Dir) readTrust(ctx context.Context, c *clientv3.Client) (t *trust, text []byte, rev int64, err error) {
	t = &trust{Members: map[uint64]memberTrust{}}
	// A stale record is harmless, because updateTrust compares the revision.
	r, err := c.Get(ctx, keyTrust, clientv3.WithSerializable())
	switch {
	case err != nil:
		return nil, nil, 0, err
	case len(r.Kvs) == 0:
		t.CA, err = d.loadCA()
		return t, nil, 0, err
	}
	if err := json.Unmarshal(r.Kvs[0].Value, t); err != nil {
		return nil, nil, 0, fmt.Errorf("cannot decode the record of the members' certificates: %w", err)
	}
	return t, r.Kvs[0].Value, r.Kvs[0].ModRevision, nil
}

// updateTrust changes the record atomically, and returns the result. change may be called several times.
func (d Dir) updateTrust(ctx context.Context, c *clientv3.Client, change func(*trust) error) (*trust, error) {
	for {
		t, before, rev, err := d.readTrust(ctx, c)
		if err == nil {
			err = change(t)
		}
		if err != nil {
			return nil, err
		}
		after, err := json.Marshal(t)
		if err != nil || bytes.Equal(before, after) {
			return t, err
		}
		r, err := c.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(keyTrust), "=", rev)).
			Then(clientv3.OpPut(keyTrust, string(after))).Commit()
		if err != nil || r.Succeeded {
			return t, err
		}
	}
}

// RotateCA starts to replace the members' CA; the running members do the rest. It returns false if a rotation is
// already in progress.
func (d Dir) RotateCA(ctx context.Context) (started bool, err error) {
	err = d.withClient(ctx, func(ctx context.Context, c *clientv3.Client) error {
		list, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		_, err = d.updateTrust(ctx, c, func(t *trust) (err error) {
			if started = !t.isRotating(); !started {
				return nil
			}
			for _, member := range list.Members {
				m := t.Members[member.ID]
				m.Step = stepRenew
				t.Members[member.ID] = m
			}
			t.CA, err = newCA(new(t.CA))
			return err
		})
		return err
	})
	return started, err
}
