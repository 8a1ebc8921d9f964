package spdkrpc

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"time"
)

// Name is the command of the satellite's program.
const Name = "spdk"

// lookLimit bounds the commands that only read.
const lookLimit = 30 * time.Second

// Command runs a command line. The Endpoint comes as JSON from the input; an empty input means the local target.
func Command(ctx context.Context, args []string, in io.Reader, out io.Writer) error {
	if len(args) == 0 {
		return errors.New("a command is missing: list, create, grow, export, unexport, delete or version")
	}
	var x export
	f := flag.NewFlagSet(Name, flag.ContinueOnError)
	f.SetOutput(io.Discard)
	store, name, mib := f.String("store", "", ""), f.String("name", "", ""), f.Int64("mib", 0, "")
	for option, value := range map[string]*string{"nqn": &x.nqn, "serial": &x.serial, "uuid": &x.uuid, "transport": &x.Transport, "address": &x.Address, "port": &x.Port} {
		f.StringVar(value, option, "", "")
	}
	f.IntVar(&x.nsid, "nsid", 0, "")
	if err := f.Parse(args[1:]); err != nil {
		return err
	}
	var e Endpoint
	if err := json.NewDecoder(in).Decode(&e); err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read from the standard input how the target is reached: %w", err)
	}
	look, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	switch alias := *store + "/" + *name; args[0] {
	case "version":
		return e.version(look, out)
	case "list":
		return e.list(look, *store, out)
	case "create":
		return e.call(ctx, "bdev_lvol_create", params{"lvs_name": *store, "lvol_name": *name, "size_in_mib": *mib}, nil)
	case "grow":
		return e.grow(ctx, alias, *mib)
	case "export":
		return e.export(ctx, alias, x)
	case "unexport":
		return e.unexport(ctx, alias)
	case "delete":
		return e.call(ctx, "bdev_lvol_delete", params{"name": alias}, nil)
	}
	return fmt.Errorf("there is no command %q", args[0])
}

func (e Endpoint) version(ctx context.Context, out io.Writer) error {
	var answer struct{ Version string }
	if err := e.call(ctx, "spdk_get_version", nil, &answer); err != nil {
		return err
	}
	_, err := fmt.Fprintln(out, answer.Version)
	return err
}
