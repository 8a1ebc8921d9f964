package embedded

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Create makes this host the first member. The other members reach it at host, which is a host name or an
// address.
func (d Dir) Create(name, host string) error {
	if d.IsMember() {
		return apierror.New(v1.FailExistsNode, "This host is already a member.").
			Because("%s exists", d.file(fileMember)).
			Fix("Use 'member add' to add other hosts.")
	}
	a, err := newCA(nil)
	if err != nil {
		return err
	}
	id := identity{Name: name, URL: urlOf(host)}
	c, err := a.sign(id)
	if err != nil {
		return err
	}
	return d.write(a, c, id)
}

func urlOf(host string) string {
	if _, _, err := net.SplitHostPort(host); err != nil {
		host = net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(Port))
	}
	return "https://" + host
}

// invitation contains everything that a new member needs to connect. Its certificate is revoked when the invitation
// has been used or has expired. The member gets the CA's key only from the database.
type invitation struct {
	Identity    identity    `json:"identity"`
	CACert      []byte      `json:"authority"`
	Credentials credentials `json:"credentials"`
}

// Invite registers a new member and returns the invitation with which it joins.
func (d Dir) Invite(ctx context.Context, name, host string) (string, error) {
	in := invitation{Identity: identity{Name: name, URL: urlOf(host), Others: map[string]string{}}}
	err := d.withClient(ctx, func(ctx context.Context, c *clientv3.Client) error {
		t, _, _, err := d.readTrust(ctx, c)
		if err == nil {
			err = checkNotRotating(t)
		}
		if err != nil {
			return err
		}
		id, err := addLearner(ctx, c, in.Identity)
		if err != nil {
			return err
		}
		_, err = d.updateTrust(ctx, c, func(t *trust) (err error) {
			if in.Credentials, err = t.CA.sign(in.Identity); err != nil {
				return err
			}
			serial, _, err := t.CA.inspect(in.Credentials)
			in.CACert = t.CA.Certificate
			err = errors.Join(err, checkNotRotating(t))
			t.setMember(id, memberTrust{Serial: serial, Invited: true})
			return err
		})
		return err
	})
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(in)
	if err != nil {
		return "", fmt.Errorf("cannot encode the invitation: %w", err)
	}
	return base64.StdEncoding.EncodeToString(text), nil
}

func checkNotRotating(t *trust) error {
	if !t.isRotating() {
		return nil
	}
	return apierror.New(v1.FailInUse, "Cannot add a controller while the members' CA is being rotated.").
		Fix("Start or remove the members that 'member list' shows as unreachable or invited, and try again.")
}

// addLearner adds a member to etcd unless it is already invited, and returns its ID. It also fills in.Others.
func addLearner(ctx context.Context, c *clientv3.Client, in identity) (id uint64, err error) {
	list, err := c.MemberList(ctx)
	if err != nil {
		return 0, err
	}
	for _, m := range list.Members {
		switch {
		case m.Name == in.Name:
			return 0, apierror.New(v1.FailExistsNode, "A controller named %s already exists.", in.Name).
				Fix("Use another name, or 'member remove %s' first.", in.Name)
		case m.Name == "" && slices.Contains(m.PeerURLs, in.URL):
			// Keep the existing entry. A member that is removed and added within a second gets the same
			// ID, which etcd never accepts again.
			id = m.ID
		case m.Name != "":
			in.Others[m.Name] = m.PeerURLs[0]
		}
	}
	if id != 0 {
		return id, nil
	}
	// A learner does not vote until it has all the data, so it does not count toward the quorum.
	added, err := c.MemberAddAsLearner(ctx, []string{in.URL})
	if err != nil {
		return 0, err
	}
	return added.Member.ID, nil
}

// Join reads an invitation and makes this host a member.
func (d Dir) Join(r io.Reader) (name string, err error) {
	if d.IsMember() {
		return "", apierror.New(v1.FailExistsNode, "This host is already a member.").
			Because("%s exists", d.file(fileMember))
	}
	text, err := io.ReadAll(io.LimitReader(r, 1<<20))
	var in invitation
	if err == nil {
		text, err = base64.StdEncoding.DecodeString(strings.TrimSpace(string(text)))
	}
	if err == nil {
		err = json.Unmarshal(text, &in)
	}
	if incomplete := in.Identity.Name == "" || len(in.Credentials) == 0; err == nil && incomplete {
		err = errors.New("it is incomplete, or comes from a controller of an earlier version")
	}
	if err != nil {
		return "", apierror.New(v1.APICallParseError, "The input is not a valid invitation.").Because("%v", err).
			Fix("Provide the output of 'holdfast-controller member add NAME', run on another controller's host, " +
				"on standard input.")
	}
	return in.Identity.Name, d.write(certAuthority{Certificate: in.CACert}, in.Credentials, in.Identity)
}

// Member is a controller that holds a replica of the database.
type Member struct {
	Name, URL string
	// State is empty for a healthy voting member.
	State string
	// Rotation says what keeps the member from completing a rotation of the CA. It is empty otherwise.
	Rotation string
}

// List lists the members.
func (d Dir) List(ctx context.Context) (out []Member, err error) {
	err = d.withClient(ctx, func(ctx context.Context, c *clientv3.Client) error {
		r, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		t, _, _, err := d.readTrust(ctx, c)
		if err != nil {
			return err
		}
		for _, m := range r.Members {
			member := Member{Name: m.Name, URL: m.PeerURLs[0], Rotation: t.Members[m.ID].Step}
			switch {
			case m.Name == "":
				member.State = "invited"
			case m.IsLearner:
				member.State = "syncing"
			case !d.isReachable(ctx, member.URL):
				member.State = "unreachable"
			}
			out = append(out, member)
		}
		return nil
	})
	return out, err
}

// Remove removes a member by name or address. The remaining members then revoke its certificate.
func (d Dir) Remove(ctx context.Context, name string) error {
	return d.withClient(ctx, func(ctx context.Context, c *clientv3.Client) error {
		r, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		if len(r.Members) == 1 {
			return apierror.New(v1.FailInvalidRequest, "This host is the only member.").
				Fix("Use 'member dissolve' to move the database back to SQLite.")
		}
		for _, m := range r.Members {
			if m.Name == name || slices.Contains(m.PeerURLs, urlOf(name)) {
				_, err := c.MemberRemove(ctx, m.ID)
				return err
			}
		}
		return apierror.New(v1.FailNotFoundNode, "There is no controller named %s.", name).
			Fix("See 'member list'. Specify a host that has not joined yet by its HOST:PORT.")
	})
}

// ForceNewCluster makes this host the only member, after more than half of the members were lost permanently.
// The lost members must never be started again.
func (d Dir) ForceNewCluster(ctx context.Context, log *slog.Logger) error {
	s, err := d.open(ctx, log, true)
	if err != nil {
		return err
	}
	// Unlike Advance, this keeps the revision, so that the satellites can still prove that the database is stale.
	_, err = s.ChangeLease(ctx, func(stored store.Lease) (store.Lease, error) {
		return store.Lease{Epoch: stored.Epoch + store.MissedEpochs}, nil
	})
	return errors.Join(err, s.Close())
}

func notMemberError() error {
	return apierror.New(v1.FailNotFoundNode,
		"The controller on this host is not a member of a high-availability cluster.").
		Fix("Run 'holdfast-controller member init' first.")
}

// clientTimeout limits how long a request to the running controller may take.
const clientTimeout = 15 * time.Second

// withClient calls fn with a client for the member that runs on this host.
func (d Dir) withClient(ctx context.Context, fn func(context.Context, *clientv3.Client) error) error {
	if !d.IsMember() {
		return notMemberError()
	}
	if _, err := os.Stat(d.file(fileSocket)); err != nil {
		return apierror.New(v1.FailNotConnected, "The controller on this host is not running.").Because("%v", err).
			Fix("Start it and run the command again.")
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{d.source().URL}, Logger: zap.NewNop()})
	if err != nil {
		return fmt.Errorf("cannot connect to the controller on this host: %w", err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, clientTimeout)
	defer cancel()
	// etcd considers a cluster unhealthy for a few seconds after a member has connected.
	for err = fn(ctx, c); errors.Is(err, rpctypes.ErrUnhealthy) && ctx.Err() == nil; err = fn(ctx, c) {
		select {
		case <-time.After(500 * time.Millisecond):
		case <-ctx.Done():
		}
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, rpctypes.ErrUnhealthy) {
		return apierror.New(v1.FailNotConnected, "The controllers have no quorum.").Because("%v", err).
			Fix("A majority of the controllers must be running and able to reach each other.")
	}
	return err
}
