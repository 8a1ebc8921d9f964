package vm

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sort"
)

// keyOf returns a short hash of a list of strings. It includes their lengths, so that different lists never
// hash the same input.
func keyOf(parts ...string) string {
	h := sha256.New()
	for _, p := range parts {
		fmt.Fprintf(h, "%d:%s\n", len(p), p)
	}
	return hex.EncodeToString(h.Sum(nil))[:16]
}

func fileKey(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("hash file: %w", err)
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", fmt.Errorf("hash %s: %w", path, err)
	}
	return hex.EncodeToString(h.Sum(nil))[:16], nil
}

// moduleFiles returns the kernel modules in dir, sorted.
func moduleFiles(dir string) ([]string, error) {
	if _, err := os.Stat(dir); err != nil {
		return nil, fmt.Errorf("HOLDFAST_LAB_MODULES: %w", err)
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.ko"))
	if err != nil {
		return nil, fmt.Errorf("HOLDFAST_LAB_MODULES: %w", err)
	}
	sort.Strings(files)
	return files, nil
}

// modulesKey returns a hash of the names and contents of the modules in dir.
func modulesKey(dir string) (string, error) {
	if dir == "" {
		return "none", nil
	}
	files, err := moduleFiles(dir)
	if err != nil {
		return "", err
	}
	var parts []string
	for _, path := range files {
		sum, err := fileKey(path)
		if err != nil {
			return "", err
		}
		parts = append(parts, filepath.Base(path), sum)
	}
	return keyOf(parts...), nil
}
