package embedded

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/pem"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-storage/holdfast/test/dbserver"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func await(t *testing.T, description string, cond func() bool) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); !cond(); {
		if now := <-time.After(50 * time.Millisecond); now.After(end) {
			t.Fatalf("timed out waiting until %s", description)
		}
	}
}

// joined returns a directory that has joined with an invitation, but has not been started.
func joined(t *testing.T, invitation string) Dir {
	dir := tempDir(t)
	_, err := dir.Join(strings.NewReader(invitation))
	must(t, err)
	return dir
}

func (d Dir) mustReadTrust(t *testing.T) (out *trust) {
	t.Helper()
	must(t, d.withClient(t.Context(), func(ctx context.Context, c *clientv3.Client) (err error) {
		out, _, _, err = d.readTrust(ctx, c)
		return err
	}))
	return out
}

// TestRevocationAndRotation starts with the files of an earlier version, and rotates the CA with a member offline.
func TestRevocationAndRotation(t *testing.T) {
	ctx, first, address := t.Context(), tempDir(t), dbserver.FreeAddr(t)
	must(t, first.Create("one", address))
	own, err := os.ReadFile(first.file(fileCredentials))
	must(t, err)
	certificate, key := pem.Decode(own)
	must(t, os.WriteFile(first.file(fileCredentials), pem.EncodeToMemory(certificate), 0o600))
	must(t, os.WriteFile(first.file(fileLegacyKey), key, 0o600))
	open := map[Dir]*Store{first: mustOpen(t, first)}
	defer func() {
		for _, s := range open {
			_ = s.Close()
		}
	}()
	isAccepted := func(d Dir) bool { return d.isReachable(ctx, urlOf(address)) }
	invite := func(name string) string {
		invitation, err := first.Invite(ctx, name, dbserver.FreeAddr(t))
		must(t, err)
		return invitation
	}
	old := first.mustReadTrust(t).CA
	var last Dir
	for _, name := range []string{"two", "three"} {
		invitation := invite(name)
		if text, _ := base64.StdEncoding.DecodeString(invitation); bytes.Contains(text,
			[]byte(base64.StdEncoding.EncodeToString(old.Key))) {
			t.Error("the invitation contains the CA's key")
		}
		leaked := joined(t, invitation)
		if !isAccepted(leaked) {
			t.Fatal("a new invitation is rejected")
		}
		last = joined(t, invitation)
		open[last] = mustOpen(t, last)
		await(t, "a used invitation is rejected", func() bool { return !isAccepted(leaked) })
	}

	unused := joined(t, invite("four"))
	must(t, first.withClient(ctx, func(ctx context.Context, c *clientv3.Client) error {
		f := &trustFollower{store: open[first], client: c}
		record, now := first.mustReadTrust(t), time.Now()
		must(t, f.expireInvitations(ctx, record, now))
		return f.expireInvitations(ctx, record, now.Add(invitationTTL))
	}))
	await(t, "an expired invitation is rejected", func() bool { return !isAccepted(unused) })

	// A former member can use its copy of the CA's key until the rotation.
	thief, id := tempDir(t), identity{Name: "thief", URL: urlOf(address)}
	forged, err := old.sign(id)
	must(t, err)
	must(t, thief.write(old, forged, id))
	must(t, open[last].Close())
	delete(open, last)
	for _, wantStarted := range []bool{true, false} {
		if started, err := first.RotateCA(ctx); err != nil || started != wantStarted {
			t.Fatalf("RotateCA() = %v, %v", started, err)
		}
	}
	await(t, "the running members have new certificates", func() bool {
		return len(first.mustReadTrust(t).waitingFor(stepRestart)) == 2
	})
	if _, err := first.Invite(ctx, "five", dbserver.FreeAddr(t)); err == nil || !isAccepted(thief) {
		t.Errorf("while a member is offline: invitation error %v, old CA accepted: %v", err, isAccepted(thief))
	}
	open[last] = mustOpen(t, last)
	var restarted []Dir
	await(t, "the rotation is complete", func() bool {
		for dir, s := range open {
			select {
			case <-s.RestartNeeded():
				must(t, s.Close())
				open[dir], restarted = mustOpen(t, dir), append(restarted, dir)
			default:
			}
		}
		return !first.mustReadTrust(t).isRotating()
	})
	list, err := first.List(ctx)
	must(t, err)
	unhealthy := slices.ContainsFunc(list, func(m Member) bool { return m.State != "" })
	if len(restarted) != 3 || len(list) != 3 || unhealthy {
		t.Errorf("after %d restarts, the members are %+v", len(restarted), list)
	}
	if isAccepted(thief) {
		t.Error("a certificate from the previous CA is still accepted")
	}
}
