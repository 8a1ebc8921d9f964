package vm

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// Lab is a set of running VMs.
type Lab struct {
	config   Config
	log      *slog.Logger
	lock     *os.File
	ns       netns
	image    image
	initrd   string
	stateKey string
	accel    accel
	// machines holds all possible VMs, and nodes holds those that the last call to Fresh started.
	machines []*Node
	nodes    []*Node
	launches chan launch
	timings  timings
	daemons  daemonConfig
	close    sync.Once
}

// Open prepares the host, the image, the saved VM state and the network. Call Fresh to start the VMs.
func Open(ctx context.Context, c Config) (_ *Lab, err error) {
	l := &Lab{config: c, log: c.Log, ns: namespaceOf(c), daemons: defaultDaemons()}
	if err := os.MkdirAll(c.CacheDir, 0o755); err != nil {
		return nil, fmt.Errorf("create cache directory: %w", err)
	}
	if l.lock, err = lockCache(c); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, l.Close())
		}
	}()
	if err := removeLeftovers(ctx, c); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(l.runDir(), 0o755); err != nil {
		return nil, fmt.Errorf("create run directory: %w", err)
	}
	if err := l.ns.create(ctx); err != nil {
		return nil, err
	}
	l.launches = make(chan launch)
	go l.launcher()
	l.addMachines()
	if err := l.prepare(ctx); err != nil {
		return nil, err
	}
	return l, nil
}

func (l *Lab) addMachines() {
	for i := 1; i <= MaxNodes; i++ {
		l.machines = append(l.machines, newNode(l, i))
	}
	l.nodes = l.machines
}

// prepare ensures that the cache contains everything that the VMs start from.
func (l *Lab) prepare(ctx context.Context) error {
	var initrdKey string
	steps := []struct {
		name string
		do   func() error
	}{
		{"image", func() (err error) { l.image, err = ensureImage(ctx, l.config); return }},
		{"initial RAM disk", func() (err error) {
			l.initrd, initrdKey, err = ensureInitrd(ctx, l.config, l.image)
			return err
		}},
		{"acceleration", func() (err error) { l.accel, err = chooseAccel(ctx, l.config, l.image, l.initrd); return }},
		{"warm state", func() (err error) {
			if l.stateKey, err = l.stateKeyFor(ctx, initrdKey); err != nil {
				return err
			}
			return l.ensureWarm(ctx)
		}},
	}
	for _, s := range steps {
		start := time.Now()
		if err := s.do(); err != nil {
			return err
		}
		l.timings.add("prepare "+s.name, time.Since(start))
	}
	if err := l.prune(); err != nil {
		return err
	}
	l.log.Info("lab ready", "accel", l.Accel())
	return nil
}

// Fresh discards the current VMs and starts count new ones, with empty data disks and no network partitions.
func (l *Lab) Fresh(ctx context.Context, count int) error {
	if err := checkNode(count); err != nil {
		return err
	}
	start := time.Now()
	l.PowerOffAll()
	l.nodes = l.machines[:count]
	if err := l.Heal(ctx); err != nil {
		return err
	}
	err := l.Each(ctx, func(ctx context.Context, n *Node) error {
		n.memoryMiB = 0
		var err error
		if n.disks, err = n.createDisks(ctx, l.runDir(), l.warmRoot(n), "qcow2"); err != nil {
			return fmt.Errorf("%s: %w", n.Name(), err)
		}
		return n.restore(ctx, l.warmState(n))
	})
	if err != nil {
		return fmt.Errorf("restore the VMs: %w", err)
	}
	l.timings.add(fmt.Sprintf("restore %d VMs", count), time.Since(start))
	start = time.Now()
	if _, err := l.Node(1).Run(ctx, "true"); err != nil {
		return fmt.Errorf("try a first command: %w", err)
	}
	l.timings.add("agent call", time.Since(start))
	return nil
}

// Config returns the settings with which the lab was opened.
func (l *Lab) Config() Config { return l.config }

// Node returns VM i, counting from 1. It panics if there is no such VM.
func (l *Lab) Node(i int) *Node { return l.nodes[i-1] }

// Nodes returns the VMs that Fresh started.
func (l *Lab) Nodes() []*Node { return l.nodes }

// Each calls f for all VMs concurrently and waits for all calls to return.
func (l *Lab) Each(ctx context.Context, f func(ctx context.Context, n *Node) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, n := range l.nodes {
		group.Go(func() error { return f(ctx, n) })
	}
	return group.Wait()
}

// PowerOffAll simulates a power failure of all VMs.
func (l *Lab) PowerOffAll() {
	var wait sync.WaitGroup
	for _, n := range l.nodes {
		wait.Go(n.PowerOff)
	}
	wait.Wait()
}

// PowerOnAll boots all VMs from their disks.
func (l *Lab) PowerOnAll(ctx context.Context) error {
	return l.Each(ctx, func(ctx context.Context, n *Node) error { return n.PowerOn(ctx) })
}

// Accel returns the QEMU accelerator in use: "kvm" or "tcg".
func (l *Lab) Accel() string {
	kind, _, _ := strings.Cut(l.accel.Accel, ",")
	return kind
}

// Namespace is the name of the network namespace in which the bridge br0 carries NetA.
func (l *Lab) Namespace() string { return string(l.ns) }

// Emulated reports whether the VMs run without hardware virtualization, which makes them many times slower.
func (l *Lab) Emulated() bool { return l.Accel() == accelTCG }

// Close stops everything that the lab has started. The console logs are kept until the next run.
func (l *Lab) Close() error {
	var err error
	l.close.Do(func() {
		l.PowerOffAll()
		if l.launches != nil {
			close(l.launches)
		}
		// The caller's context may already be canceled.
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if l.ns.exists() {
			err = l.ns.remove(ctx)
		}
		err = errors.Join(err, removeDisks(l.runDir()), l.lock.Close())
	})
	return err
}

func (l *Lab) runDir() string { return runDirOf(l.config) }

func runDirOf(c Config) string { return filepath.Join(c.CacheDir, "run") }
