package ctl

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// edit lets the user edit a copy of a file, so that the promoter never reads an incomplete change.
func (c *invocation) edit(names []string) error {
	if len(names) != 1 || c.Edit == nil {
		return &UsageError{"edit: specify exactly one file, and run the command in a terminal on the node"}
	}
	dir, err := promoter.ConfigDir(c.ctx, c.Host)
	if err != nil {
		return err
	}
	name := dir + "/" + strings.TrimSuffix(path.Base(names[0]), ".toml") + ".toml"
	if found, err := findFiles(c.ctx, c.Host, names); err == nil {
		name = found[0].currentPath()
	}
	text, err := c.Host.ReadFile(c.ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		text = []byte("[[" + c.plugin + "]]\n")
		_, err = hostio.RunChecked(c.ctx, c.Host, hostio.Command("mkdir", "-p", dir))
	}
	if err != nil {
		return fmt.Errorf("cannot read %s: %w", name, err)
	}
	draft := name + ".draft"
	if err := c.Host.WriteFile(c.ctx, hostio.File{
		Path:      draft,
		Data:      text,
		Exclusive: true,
	}); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("cannot write %s: %w", draft, err)
	}
	if err := c.Edit(c.ctx, draft); err != nil {
		return err
	}
	if _, text, err = c.read(file{draft, true}); err != nil {
		return fmt.Errorf("%w; nothing was changed, and the next edit continues with this draft", err)
	}
	if err := c.Host.WriteFile(c.ctx, hostio.File{Path: name, Data: text}); err != nil {
		return fmt.Errorf("cannot write %s: %w", name, err)
	}
	return c.Host.Remove(c.ctx, draft)
}

func (c *invocation) startUntil() error {
	if !c.hasNames || len(c.files) != 1 || c.files[0].enabled {
		return &UsageError{
			"start-until: specify a unit or a number, and a disabled file; run 'disable --now' on all nodes first",
		}
	}
	parsed, _, err := c.read(c.files[0])
	if err != nil {
		return err
	}
	for _, s := range parsed.Services {
		for i, e := range s.Start {
			if c.until == strconv.Itoa(i+1) || c.until == e.Name(s.Resource) {
				return promoter.StartUntil(c.ctx, c.Host, s, i+1)
			}
		}
	}
	return &UsageError{fmt.Sprintf("start-until: the start list has no entry %q; 'reactor ls' shows the entries",
		c.until)}
}
