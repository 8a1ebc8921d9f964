package ctl

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

func (c *invocation) read(f file) (snippet.File, []byte, error) {
	text, err := c.Host.ReadFile(c.ctx, f.currentPath())
	if err != nil {
		return snippet.File{}, nil, fmt.Errorf("cannot read %s: %w", f.currentPath(), err)
	}
	s, err := snippet.Parse(f.currentPath(), text)
	return s, text, err
}

func disabledLabel(f file) string {
	if f.enabled {
		return ""
	}
	return " (disabled)"
}

func (c *invocation) list() error {
	for _, f := range c.files {
		fmt.Fprintf(c.Out, "%s:\n", f.currentPath())
		s, _, err := c.read(f)
		if err != nil {
			fmt.Fprintf(c.Out, "- Error: %v\n", err)
			continue
		}
		for _, r := range s.Services {
			fmt.Fprintf(c.Out, "- Promoter: %s%s; starts", r.Resource, disabledLabel(f))
			for _, e := range r.Start {
				fmt.Fprintf(c.Out, " %s", e.Name(r.Resource))
			}
			fmt.Fprintln(c.Out)
		}
		for _, e := range s.Exporters {
			fmt.Fprintf(c.Out, "- Prometheus: %s%s\n", e.Address, disabledLabel(f))
		}
		for _, name := range s.OtherPlugins {
			fmt.Fprintf(c.Out, "- %s: supported only by drbd-reactor\n", name)
		}
	}
	return nil
}

func (c *invocation) cat() error {
	for _, f := range c.files {
		text, err := c.Host.ReadFile(c.ctx, f.currentPath())
		if err != nil {
			return fmt.Errorf("cannot read %s: %w", f.currentPath(), err)
		}
		fmt.Fprintf(c.Err, "Displaying %s...\n", f.currentPath())
		if _, err := c.Out.Write(text); err != nil {
			return err
		}
	}
	return nil
}

func (c *invocation) enable() error { return c.setEnabled(true) }

func (c *invocation) disable() error {
	if !c.now {
		return c.setEnabled(false)
	}
	// Keep the services off this node until the file is disabled, so that they are not restarted in between.
	return c.whileEvicted(func() error { return c.setEnabled(false) })
}

// setEnabled enables or disables the files by renaming them. The new name is created before the old name is
// removed.
func (c *invocation) setEnabled(enable bool) error {
	for i, f := range c.files {
		if f.enabled == enable {
			continue
		}
		to := file{f.path, enable}
		text, err := c.Host.ReadFile(c.ctx, f.currentPath())
		if err != nil {
			return fmt.Errorf("cannot read %s: %w", f.currentPath(), err)
		}
		err = c.Host.WriteFile(c.ctx, hostio.File{Path: to.currentPath(), Data: text, Exclusive: true})
		if errors.Is(err, fs.ErrExist) {
			return &UsageError{fmt.Sprintf("both %s and %s exist; remove one of them",
				f.currentPath(), to.currentPath())}
		}
		if err != nil {
			return fmt.Errorf("cannot write %s: %w", to.currentPath(), err)
		}
		if err := c.Host.Remove(c.ctx, f.currentPath()); err != nil {
			return fmt.Errorf("cannot remove %s: %w", f.currentPath(), err)
		}
		c.files[i] = to
	}
	return nil
}

func (c *invocation) restart() error {
	if !c.withTargets {
		return nil // the satellite reloads the files automatically
	}
	return c.whileEvicted(func() error { return nil })
}

func (c *invocation) remove() error {
	if !c.hasNames || !c.force {
		return &UsageError{
			"rm: specify the files and --force; running services keep running unless their configuration " +
				"says otherwise",
		}
	}
	for _, f := range c.files {
		if err := c.Host.Remove(c.ctx, f.currentPath()); err != nil {
			return fmt.Errorf("cannot remove %s: %w", f.currentPath(), err)
		}
	}
	return nil
}

// configuredResources returns the resources of the selected files. If onePerFile is true, a file with several
// resources is an error.
func (c *invocation) configuredResources(onePerFile bool) (names []string, err error) {
	for _, f := range c.files {
		s, _, err := c.read(f)
		if err != nil {
			return nil, err
		}
		if onePerFile && len(s.Services) > 1 {
			return nil, &UsageError{f.path + " has several resources; add --force to evict all of them"}
		}
		for _, r := range s.Services {
			names = append(names, r.Resource)
		}
	}
	return names, nil
}

// stopTimeout is how long services may take to stop.
const stopTimeout = 5 * time.Minute

// whileEvicted runs fn while the services of the selected files are kept off this node.
func (c *invocation) whileEvicted(fn func() error) error {
	names, err := c.configuredResources(false)
	if err != nil {
		return err
	}
	return errors.Join(c.evictAndRun(names, fn), c.clearEviction(names))
}

func (c *invocation) evictAndRun(names []string, fn func() error) error {
	for _, name := range names {
		if err := c.Host.WriteFile(c.ctx, hostio.File{Path: promoter.EvictedFile(name)}); err != nil {
			return fmt.Errorf("cannot evict the services of %s: %w", name, err)
		}
	}
	for waited := time.Duration(0); ; waited += time.Second {
		stillPrimary := slices.DeleteFunc(slices.Clone(names), func(n string) bool {
			primary, err := promoter.PrimaryNode(c.ctx, c.Host, n)
			return err == nil && primary != c.localNode()
		})
		switch {
		case len(stillPrimary) == 0:
			return fn()
		case waited >= stopTimeout || c.ctx.Err() != nil:
			return fmt.Errorf("the services of %v did not stop; see the satellite's log: "+
				"journalctl -u holdfast-satellite", stillPrimary)
		}
		c.Sleep(c.ctx, time.Second)
	}
}

func (c *invocation) clearEviction(names []string) (err error) {
	for _, name := range names {
		err = errors.Join(err, c.Host.Remove(c.ctx, promoter.EvictedFile(name)))
	}
	return err
}

func (c *invocation) evict() error {
	names, err := c.configuredResources(!c.force)
	if err != nil {
		return err
	}
	if c.unmask {
		return c.clearEviction(names)
	}
	for _, name := range names {
		if err := c.evictOne(name); err != nil {
			return err
		}
	}
	return nil
}

func (c *invocation) evictOne(name string) (err error) {
	fmt.Fprintf(c.Out, "Evicting %s\n", name)
	if primary := c.primaryNode(name); primary != c.localNode() {
		fmt.Fprintf(c.Out, "Active on '%s', nothing to do on this node, ignoring\n", primary)
		return nil
	}
	if !c.keepMasked {
		defer func() { err = errors.Join(err, c.clearEviction([]string{name})) }()
	}
	return c.evictAndRun([]string{name}, func() error {
		for range c.delaySeconds {
			if primary := c.primaryNode(name); primary != "" {
				fmt.Fprintf(c.Out, "Node '%s' took over\n", primary)
				return nil
			}
			c.Sleep(c.ctx, time.Second)
		}
		fmt.Fprintln(c.Out, "No other node took over")
		return ErrUnsuccessful
	})
}
