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

func (c *call) read(f file) (snippet.File, []byte, error) {
	text, err := c.Host.ReadFile(c.ctx, f.now())
	if err != nil {
		return snippet.File{}, nil, fmt.Errorf("read %s: %w", f.now(), err)
	}
	s, err := snippet.Parse(f.now(), text)
	return s, text, err
}

func state(f file) string {
	if f.enabled {
		return ""
	}
	return " (disabled)"
}

func (c *call) list() error {
	for _, f := range c.files {
		fmt.Fprintf(c.Out, "%s:\n", f.now())
		s, _, err := c.read(f)
		if err != nil {
			fmt.Fprintf(c.Out, "- Error: %v\n", err)
			continue
		}
		for _, r := range s.Services {
			fmt.Fprintf(c.Out, "- Promoter: %s%s; starts", r.Resource, state(f))
			for _, e := range r.Start {
				fmt.Fprintf(c.Out, " %s", e.Name(r.Resource))
			}
			fmt.Fprintln(c.Out)
		}
		for _, e := range s.Exporters {
			fmt.Fprintf(c.Out, "- Prometheus: %s%s\n", e.Address, state(f))
		}
		for _, name := range s.Others {
			fmt.Fprintf(c.Out, "- %s: only drbd-reactor itself does this\n", name)
		}
	}
	return nil
}

func (c *call) cat() error {
	for _, f := range c.files {
		text, err := c.Host.ReadFile(c.ctx, f.now())
		if err != nil {
			return fmt.Errorf("read %s: %w", f.now(), err)
		}
		fmt.Fprintf(c.Err, "Displaying %s...\n", f.now())
		if _, err := c.Out.Write(text); err != nil {
			return err
		}
	}
	return nil
}

func (c *call) enable() error { return c.move(true) }

func (c *call) disable() error {
	if !c.now {
		return c.move(false)
	}
	// Kept off this node until the file is gone, so that nothing is started in between.
	return c.without(func() error { return c.move(false) })
}

// move renames files. The new name is there before the old one goes.
func (c *call) move(enable bool) error {
	for i, f := range c.files {
		if f.enabled == enable {
			continue
		}
		to := file{f.path, enable}
		text, err := c.Host.ReadFile(c.ctx, f.now())
		if err != nil {
			return fmt.Errorf("read %s: %w", f.now(), err)
		}
		err = c.Host.WriteFile(c.ctx, hostio.File{Path: to.now(), Data: text, Exclusive: true})
		if errors.Is(err, fs.ErrExist) {
			return &UsageError{fmt.Sprintf("both %s and %s are there; remove the one that is not wanted", f.now(), to.now())}
		}
		if err != nil {
			return fmt.Errorf("write %s: %w", to.now(), err)
		}
		if err := c.Host.Remove(c.ctx, f.now()); err != nil {
			return fmt.Errorf("remove %s: %w", f.now(), err)
		}
		c.files[i] = to
	}
	return nil
}

func (c *call) restart() error {
	if !c.targets {
		return nil // the satellite follows its files
	}
	return c.without(func() error { return nil })
}

func (c *call) remove() error {
	if !c.given || !c.force {
		return &UsageError{"rm: name the files, and add --force; services that run go on unless their file says otherwise"}
	}
	for _, f := range c.files {
		if err := c.Host.Remove(c.ctx, f.now()); err != nil {
			return fmt.Errorf("remove %s: %w", f.now(), err)
		}
	}
	return nil
}

// wanted are the resources of the files; with single a file must have one only.
func (c *call) wanted(single bool) (names []string, err error) {
	for _, f := range c.files {
		s, _, err := c.read(f)
		if err != nil {
			return nil, err
		}
		if single && len(s.Services) > 1 {
			return nil, &UsageError{f.path + " has several resources; add --force to evict all of them"}
		}
		for _, r := range s.Services {
			names = append(names, r.Resource)
		}
	}
	return names, nil
}

// stopLimit is how long services may take to stop.
const stopLimit = 5 * time.Minute

// without does something while the services of the files are kept off this node.
func (c *call) without(do func() error) error {
	names, err := c.wanted(false)
	if err != nil {
		return err
	}
	return errors.Join(c.keepOff(names, do), c.letBack(names))
}

func (c *call) keepOff(names []string, do func() error) error {
	for _, name := range names {
		if err := c.Host.WriteFile(c.ctx, hostio.File{Path: promoter.EvictedFile(name)}); err != nil {
			return fmt.Errorf("keep the services of %s off this node: %w", name, err)
		}
	}
	for waited := time.Duration(0); ; waited += time.Second {
		here := slices.DeleteFunc(slices.Clone(names), func(n string) bool {
			on, err := promoter.Primary(c.ctx, c.Host, n)
			return err == nil && on != c.node()
		})
		switch {
		case len(here) == 0:
			return do()
		case waited >= stopLimit || c.ctx.Err() != nil:
			return fmt.Errorf("the services of %v do not stop; the satellite's log says why: journalctl -u holdfast-satellite", here)
		}
		c.Sleep(c.ctx, time.Second)
	}
}

func (c *call) letBack(names []string) (err error) {
	for _, name := range names {
		err = errors.Join(err, c.Host.Remove(c.ctx, promoter.EvictedFile(name)))
	}
	return err
}

func (c *call) evict() error {
	names, err := c.wanted(!c.force)
	if err != nil {
		return err
	}
	if c.unmask {
		return c.letBack(names)
	}
	for _, name := range names {
		if err := c.evictOne(name); err != nil {
			return err
		}
	}
	return nil
}

func (c *call) evictOne(name string) (err error) {
	fmt.Fprintf(c.Out, "Evicting %s\n", name)
	if on := c.primary(name); on != c.node() {
		fmt.Fprintf(c.Out, "Active on '%s', nothing to do on this node, ignoring\n", on)
		return nil
	}
	if !c.keep {
		defer func() { err = errors.Join(err, c.letBack([]string{name})) }()
	}
	return c.keepOff([]string{name}, func() error {
		for range c.delay {
			if on := c.primary(name); on != "" {
				fmt.Fprintf(c.Out, "Node '%s' took over\n", on)
				return nil
			}
			c.Sleep(c.ctx, time.Second)
		}
		fmt.Fprintln(c.Out, "No other node took over")
		return ErrUnsuccessful
	})
}
