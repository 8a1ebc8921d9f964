//go:build linux

package oshost

import "sync"

// keyedMutex provides one mutex per key. Unlocked keys use no memory.
type keyedMutex struct {
	mu   sync.Mutex
	held map[string]*refCountedMutex
}

type refCountedMutex struct {
	mu    sync.Mutex
	count int
}

// lock locks a key and returns the function that unlocks it.
func (k *keyedMutex) lock(key string) (unlock func()) {
	k.mu.Lock()
	if k.held == nil {
		k.held = map[string]*refCountedMutex{}
	}
	h := k.held[key]
	if h == nil {
		h = &refCountedMutex{}
		k.held[key] = h
	}
	h.count++
	k.mu.Unlock()
	h.mu.Lock()
	return func() {
		h.mu.Unlock()
		k.mu.Lock()
		defer k.mu.Unlock()
		h.count--
		if h.count == 0 {
			delete(k.held, key)
		}
	}
}
