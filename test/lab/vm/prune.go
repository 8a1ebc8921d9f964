package vm

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// cacheLimits is the number of most recently used entries to keep for each kind of cache entry. It is enough
// to switch between two sets of modules without a rebuild.
var cacheLimits = map[string]int{"image-*": 2, "initrd-*": 2, "warm-*": 2, "accel-*": 4}

// prune marks the cache entries of this run as used and removes the least recently used ones.
func (l *Lab) prune() error {
	now := time.Now()
	for _, path := range []string{l.image.dir, l.initrd, l.warmDir()} {
		if err := os.Chtimes(path, now, now); err != nil {
			return fmt.Errorf("mark cache entry as used: %w", err)
		}
	}
	for pattern, count := range cacheLimits {
		if err := keepNewest(filepath.Join(l.config.CacheDir, pattern), count); err != nil {
			return err
		}
	}
	return nil
}

func keepNewest(pattern string, count int) error {
	paths, err := filepath.Glob(pattern)
	if err != nil {
		return fmt.Errorf("prune the cache: %w", err)
	}
	used := map[string]time.Time{}
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			return fmt.Errorf("prune the cache: %w", err)
		}
		used[path] = info.ModTime()
	}
	slices.SortFunc(paths, func(a, b string) int {
		return cmp.Or(used[b].Compare(used[a]), cmp.Compare(a, b))
	})
	for _, path := range paths[min(count, len(paths)):] {
		if err := os.RemoveAll(path); err != nil {
			return fmt.Errorf("prune the cache: %w", err)
		}
	}
	return nil
}
