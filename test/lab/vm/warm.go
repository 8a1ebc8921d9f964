package vm

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// stateKeyFor returns the cache key of the saved VM state, a hash of everything that the state depends on.
func (l *Lab) stateKeyFor(ctx context.Context, initrdKey string) (string, error) {
	version, err := run(ctx, "qemu-system-x86_64", "--version")
	if err != nil {
		return "", err
	}
	modules, err := modulesKey(l.config.ModulesDir)
	if err != nil {
		return "", err
	}
	utils, err := drbdUtilsKey(l.config.DRBDUtilsDir)
	if err != nil {
		return "", err
	}
	cpu, err := hostCPU()
	if err != nil {
		return "", err
	}
	shape := strings.Join(newNode(l, 1).arguments(disks{data: make([]string, dataDisks)}), " ")
	return keyOf("state v3", initrdKey, version, cpu, modules, utils, shape), nil
}

// hostCPU returns a hash of the host's CPU model and flags, which a saved KVM guest depends on.
func hostCPU() (string, error) {
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return "", fmt.Errorf("identify the host's processor: %w", err)
	}
	var parts []string
	for line := range strings.Lines(string(info)) {
		for _, field := range []string{"vendor_id", "model", "stepping", "flags"} {
			if strings.HasPrefix(line, field) {
				parts = append(parts, line)
			}
		}
		if strings.TrimSpace(line) == "" {
			break
		}
	}
	return keyOf(parts...), nil
}

func (l *Lab) warmDir() string          { return filepath.Join(l.config.CacheDir, "warm-"+l.stateKey) }
func (l *Lab) warmState(n *Node) string { return filepath.Join(l.warmDir(), n.Name()+".state") }
func (l *Lab) warmRoot(n *Node) string  { return filepath.Join(l.warmDir(), n.Name()+"-root.qcow2") }

// ensureWarm boots the VMs and saves their state, unless the cache already has it.
func (l *Lab) ensureWarm(ctx context.Context) error {
	if _, err := os.Stat(l.warmDir()); err == nil {
		return nil
	}
	tmp := l.warmDir() + ".tmp"
	if err := os.RemoveAll(tmp); err != nil {
		return fmt.Errorf("create state directory: %w", err)
	}
	if err := os.Mkdir(tmp, 0o755); err != nil {
		return fmt.Errorf("create state directory: %w", err)
	}
	l.log.Info("booting the VMs to save their state")
	start := time.Now()
	err := l.Each(ctx, func(ctx context.Context, n *Node) error {
		var err error
		if n.disks, err = n.createDisks(ctx, tmp, l.image.base(), "raw"); err != nil {
			return fmt.Errorf("%s: %w", n.Name(), err)
		}
		return n.PowerOn(ctx)
	})
	if err != nil {
		return fmt.Errorf("boot the VMs: %w", err)
	}
	l.timings.add("cold boot of all VMs", time.Since(start))
	if err := l.Each(ctx, l.loadModules); err != nil {
		return err
	}
	if err := l.Each(ctx, l.replaceDRBDUtils); err != nil {
		return err
	}
	if err := l.Each(ctx, func(ctx context.Context, n *Node) error { return n.save(ctx, tmp) }); err != nil {
		return fmt.Errorf("save the state of the VMs: %w", err)
	}
	l.PowerOffAll()
	if err := removeDataDisks(tmp); err != nil {
		return err
	}
	if err := os.Rename(tmp, l.warmDir()); err != nil {
		return fmt.Errorf("move the saved state into the cache: %w", err)
	}
	return nil
}

func (n *Node) save(ctx context.Context, dir string) error {
	// Dropping the page cache makes the saved state smaller.
	if _, err := n.Shell(ctx, "sync; echo 3 >/proc/sys/vm/drop_caches"); err != nil {
		return err
	}
	if err := n.proc.qmp.saveState(ctx, filepath.Join(dir, n.Name()+".state")); err != nil {
		return fmt.Errorf("%s: %w", n.Name(), err)
	}
	return nil
}

// removeDataDisks deletes the data disks in dir. They are still empty, and every run creates its own.
func removeDataDisks(dir string) error {
	files, err := filepath.Glob(filepath.Join(dir, "*.img"))
	if err != nil {
		return fmt.Errorf("remove data disks: %w", err)
	}
	for _, path := range files {
		if err := os.Remove(path); err != nil {
			return fmt.Errorf("remove data disks: %w", err)
		}
	}
	return nil
}
