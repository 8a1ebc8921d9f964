package authn

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"time"
)

// cacheTTL is how long a verified password is accepted without querying the LDAP server again. The cache is
// needed because clients send the password with every request.
const cacheTTL = time.Minute

// maxCacheEntries limits the number of cached logins.
const maxCacheEntries = 1000

// cachingDirectory caches successful logins to reduce the number of LDAP queries.
type cachingDirectory struct {
	Directory
	now func() time.Time
	// key is the HMAC key that prevents passwords from being recovered from the cache keys.
	key []byte

	mu      sync.Mutex
	entries map[[sha256.Size]byte]cacheEntry
}

type cacheEntry struct {
	groups  []string
	expires time.Time
}

func newCachingDirectory(d Directory, now func() time.Time) *cachingDirectory {
	m := &cachingDirectory{
		Directory: d,
		now:       now,
		key:       make([]byte, sha256.Size),
		entries:   map[[sha256.Size]byte]cacheEntry{},
	}
	// crypto/rand never fails on Linux.
	_, _ = rand.Read(m.key)
	return m
}

// Authenticate implements Directory.
func (m *cachingDirectory) Authenticate(ctx context.Context, user, password string) ([]string, error) {
	sum := hmac.New(sha256.New, m.key)
	sum.Write([]byte(user + "\x00" + password))
	k := [sha256.Size]byte(sum.Sum(nil))
	m.mu.Lock()
	got, ok := m.entries[k]
	m.mu.Unlock()
	if ok && m.now().Before(got.expires) {
		return got.groups, nil
	}
	groups, err := m.Directory.Authenticate(ctx, user, password)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.entries) >= maxCacheEntries {
		clear(m.entries)
	}
	m.entries[k] = cacheEntry{groups: groups, expires: m.now().Add(cacheTTL)}
	return groups, nil
}
