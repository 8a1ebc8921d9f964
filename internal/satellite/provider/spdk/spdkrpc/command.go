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

// Name is the name of the satellite subcommand.
const Name = "spdk"

// readTimeout is the timeout for read-only commands.
const readTimeout = 30 * time.Second

// RunCommand runs one command line. It reads the Endpoint as JSON from in; empty input selects the local
// target.
func RunCommand(ctx context.Context, args []string, in io.Reader, out io.Writer) error {
	if len(args) == 0 {
		return errors.New("missing command: use list, create, grow, export, unexport, delete or version")
	}
	var x export
	f := flag.NewFlagSet(Name, flag.ContinueOnError)
	f.SetOutput(io.Discard)
	store, name, mib := f.String("store", "", ""), f.String("name", "", ""), f.Int64("mib", 0, "")
	for option, value := range map[string]*string{
		"nqn":       &x.nqn,
		"serial":    &x.serial,
		"uuid":      &x.uuid,
		"transport": &x.Transport,
		"address":   &x.Address,
		"port":      &x.Port,
	} {
		f.StringVar(value, option, "", "")
	}
	f.IntVar(&x.nsid, "nsid", 0, "")
	f.BoolVar(&x.anyHost, "any-host", false, "")
	f.Func("host", "", func(name string) error {
		x.hosts = append(x.hosts, name)
		return nil
	})
	if err := f.Parse(args[1:]); err != nil {
		return err
	}
	var e Endpoint
	if err := json.NewDecoder(in).Decode(&e); err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("cannot read the target endpoint from standard input: %w", err)
	}
	readCtx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	switch alias := *store + "/" + *name; args[0] {
	case "version":
		return e.printVersion(readCtx, out)
	case "list":
		return e.list(readCtx, *store, out)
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
	return fmt.Errorf("unknown command %q", args[0])
}

func (e Endpoint) printVersion(ctx context.Context, out io.Writer) error {
	var result struct{ Version string }
	if err := e.call(ctx, "spdk_get_version", nil, &result); err != nil {
		return err
	}
	_, err := fmt.Fprintln(out, result.Version)
	return err
}
