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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Create makes this host the first member, which others reach at a host name or address.
func (f Folder) Create(name, host string) error {
	if f.Present() {
		return apierror.New(v1.FailExistsNode, "This host is a member already.").Because("%s exists", f.file(fileMember)).
			Fix("Use 'member add' for other hosts.")
	}
	a, err := newAuthority()
	if err != nil {
		return err
	}
	return f.write(a, identity{Name: name, URL: urlOf(host)})
}

func urlOf(host string) string {
	if _, _, err := net.SplitHostPort(host); err != nil {
		host = net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(Port))
	}
	return "https://" + host
}

// invitation has all that a new member needs, secrets included.
type invitation struct {
	Identity    identity `json:"identity"`
	Authority   []byte   `json:"authority"`
	AuthorityID []byte   `json:"authority_key"`
}

// Invite adds a member that is still to join, and gives the invitation for it.
func (f Folder) Invite(ctx context.Context, name, host string) (string, error) {
	if !f.Present() {
		return "", noMember()
	}
	a, err := f.authority()
	if err != nil {
		return "", err
	}
	in := invitation{Identity: identity{Name: name, URL: urlOf(host), Others: map[string]string{}}, Authority: a.certificate, AuthorityID: a.key}
	err = f.ask(ctx, func(ctx context.Context, c *clientv3.Client) error {
		have, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		invited := false
		for _, m := range have.Members {
			switch {
			case m.Name == name:
				return apierror.New(v1.FailExistsNode, "There is a controller named %s already.", name).Fix("Use another name, or 'member remove %s' first.", name)
			case m.Name == "" && slices.Contains(m.PeerURLs, in.Identity.URL):
				// Removed and added within a second, it would get the same id, which etcd never takes again.
				invited = true
			case m.Name != "":
				in.Identity.Others[m.Name] = m.PeerURLs[0]
			}
		}
		if invited {
			return nil
		}
		// It has no vote before it has all the data: until then it is needed for nothing.
		_, err = c.MemberAddAsLearner(ctx, []string{in.Identity.URL})
		return err
	})
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(in)
	if err != nil {
		return "", fmt.Errorf("encode the invitation: %w", err)
	}
	return base64.StdEncoding.EncodeToString(text), nil
}

// Join makes this host a member by an invitation.
func (f Folder) Join(r io.Reader) (name string, err error) {
	if f.Present() {
		return "", apierror.New(v1.FailExistsNode, "This host is a member already.").Because("%s exists", f.file(fileMember))
	}
	text, err := io.ReadAll(io.LimitReader(r, 1<<20))
	var in invitation
	if err == nil {
		text, err = base64.StdEncoding.DecodeString(strings.TrimSpace(string(text)))
	}
	if err == nil {
		err = json.Unmarshal(text, &in)
	}
	if err != nil || in.Identity.Name == "" {
		return "", apierror.New(v1.APICallParseError, "This is no invitation.").Because("%v", err).
			Fix("Pipe in what 'holdfast-controller member add NAME' prints on the host of another controller.")
	}
	return in.Identity.Name, f.write(authority{certificate: in.Authority, key: in.AuthorityID}, in.Identity)
}

// Member is one of the controllers that have the database.
type Member struct {
	Name, URL string
	// State is empty for one that takes part.
	State string
}

// List lists the members.
func (f Folder) List(ctx context.Context) (out []Member, err error) {
	err = f.ask(ctx, func(ctx context.Context, c *clientv3.Client) error {
		r, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, m := range r.Members {
			x := Member{Name: m.Name, URL: m.PeerURLs[0]}
			switch {
			case m.Name == "":
				x.State = "invited"
			case m.IsLearner:
				x.State = "copies the data"
			case !f.answers(ctx, x.URL):
				x.State = "does not answer"
			}
			out = append(out, x)
		}
		return nil
	})
	return out, err
}

// Remove removes a member, by its name or address.
func (f Folder) Remove(ctx context.Context, name string) error {
	return f.ask(ctx, func(ctx context.Context, c *clientv3.Client) error {
		r, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		if len(r.Members) == 1 {
			return apierror.New(v1.FailInvalidRequest, "This host is the only member.").Fix("'member dissolve' takes it back to the file of SQLite.")
		}
		for _, m := range r.Members {
			if m.Name == name || slices.Contains(m.PeerURLs, urlOf(name)) {
				_, err := c.MemberRemove(ctx, m.ID)
				return err
			}
		}
		return apierror.New(v1.FailNotFoundNode, "There is no controller named %s.", name).Fix("'member list' shows them; a host that has not joined yet goes by its HOST:PORT.")
	})
}

// Alone lets this host go on where more than half of the members are lost for good. They must
// never be started again.
func (f Folder) Alone(ctx context.Context, log *slog.Logger) error {
	s, err := f.open(ctx, log, true)
	if err != nil {
		return err
	}
	return s.Close()
}

func noMember() error {
	return apierror.New(v1.FailNotFoundNode, "This host's controller is no member of several.").Fix("Begin with 'holdfast-controller member init'.")
}

// asking bounds how long a question to the running controller may take.
const asking = 15 * time.Second

// ask speaks to the member that runs on this host.
func (f Folder) ask(ctx context.Context, do func(context.Context, *clientv3.Client) error) error {
	if !f.Present() {
		return noMember()
	}
	if _, err := os.Stat(f.file(fileSocket)); err != nil {
		return apierror.New(v1.FailNotConnected, "The controller on this host does not run.").Because("%v", err).Fix("Start it and repeat the command.")
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{f.source().URL}, Logger: zap.NewNop()})
	if err != nil {
		return fmt.Errorf("reach the controller on this host: %w", err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, asking)
	defer cancel()
	// Members that have just met are not trusted to stay for some seconds.
	for err = do(ctx, c); errors.Is(err, rpctypes.ErrUnhealthy) && ctx.Err() == nil; err = do(ctx, c) {
		select {
		case <-time.After(500 * time.Millisecond):
		case <-ctx.Done():
		}
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, rpctypes.ErrUnhealthy) {
		return apierror.New(v1.FailNotConnected, "The controllers do not agree on it.").Because("%v", err).
			Fix("More than half of them must run and reach each other.")
	}
	return err
}
