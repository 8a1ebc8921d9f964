package authn

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"time"
)

// remembered is how long a password counts without being asked about again. Clients send
// it with each of their many calls.
const remembered = time.Minute

// maxRemembered bounds how many passwords are remembered.
const maxRemembered = 1000

// memory asks a directory only about what it has not asked lately.
type memory struct {
	Directory
	now func() time.Time
	// key makes what is kept useless to others.
	key []byte

	mu    sync.Mutex
	known map[[sha256.Size]byte]known
}

type known struct {
	groups []string
	until  time.Time
}

func remember(d Directory, now func() time.Time) *memory {
	m := &memory{Directory: d, now: now, key: make([]byte, sha256.Size), known: map[[sha256.Size]byte]known{}}
	// crypto/rand never fails on Linux.
	_, _ = rand.Read(m.key)
	return m
}

// SignIn implements Directory.
func (m *memory) SignIn(ctx context.Context, user, password string) ([]string, error) {
	sum := hmac.New(sha256.New, m.key)
	sum.Write([]byte(user + "\x00" + password))
	k := [sha256.Size]byte(sum.Sum(nil))
	m.mu.Lock()
	got, ok := m.known[k]
	m.mu.Unlock()
	if ok && m.now().Before(got.until) {
		return got.groups, nil
	}
	groups, err := m.Directory.SignIn(ctx, user, password)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.known) >= maxRemembered {
		clear(m.known)
	}
	m.known[k] = known{groups: groups, until: m.now().Add(remembered)}
	return groups, nil
}
