package ec2

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"
)

// Name is the name of the satellite subcommand.
const Name = "ebs"

// instanceIDFile contains the instance ID, so that no network request is needed to get it.
const instanceIDFile = "/sys/class/dmi/id/board_asset_tag"

var instanceIDPattern = regexp.MustCompile(`^i-[0-9a-f]+$`)

// LocalMachine returns the instance that the process runs on.
func LocalMachine() (Machine, error) {
	data, err := os.ReadFile(instanceIDFile)
	id := strings.TrimSpace(string(data))
	if err != nil || !instanceIDPattern.MatchString(id) {
		return Machine{}, errors.New("this host is not an EC2 instance")
	}
	host, err := os.Hostname()
	return Machine{Instance: id, Host: host, FindDevice: findDevice, PollInterval: time.Second}, err
}

// findDevice finds the device of an attached volume. An instance exposes a volume either as an NVMe device
// whose serial number is the volume ID, or under the device name with which it was attached.
func findDevice(id, device string) (string, bool, error) {
	for _, name := range []string{"/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_" + strings.ReplaceAll(id, "-", ""),
		device,
		strings.Replace(device, "/dev/sd", "/dev/xvd", 1)} {
		path, err := filepath.EvalSymlinks(name)
		if err != nil {
			continue
		}
		f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_EXCL, 0)
		if errors.Is(err, syscall.EBUSY) {
			return path, true, nil
		}
		if err != nil {
			return "", false, fmt.Errorf("cannot check whether %s is in use: %w", path, err)
		}
		return path, false, f.Close()
	}
	return "", false, nil
}

// RunCommand runs one command line. It reads the endpoint and the credentials from in.
func RunCommand(ctx context.Context, m Machine, args []string, in io.Reader, out io.Writer) error {
	if len(args) == 0 {
		return errors.New("missing command: use list, create, attach, detach, grow, mark, delete or version")
	}
	w, f := CreateRequest{Tags: map[string]string{}}, flag.NewFlagSet(Name, flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVar(&w.Pool, "pool", "", "")
	f.StringVar(&w.Name, "name", "", "")
	f.StringVar(&w.UUID, "uuid", "", "")
	f.StringVar(&w.Type, "type", "", "")
	f.Int64Var(&w.GiB, "gib", 0, "")
	f.Func("tag", "", func(text string) error {
		key, value, _ := strings.Cut(text, "=")
		w.Tags[key] = value
		return nil
	})
	if err := f.Parse(args[1:]); err != nil {
		return err
	}
	if args[0] == "version" {
		_, err := fmt.Fprintln(out, "EC2", m.Instance)
		return err
	}
	if err := json.NewDecoder(in).Decode(&m.Access); err != nil {
		return fmt.Errorf("cannot read the endpoint and credentials from standard input: %w", err)
	}
	switch args[0] {
	case "list":
		list, err := m.List(ctx, w.Pool)
		if err != nil {
			return err
		}
		return json.NewEncoder(out).Encode(list)
	case "create":
		return m.Create(ctx, w)
	case "attach":
		return m.Attach(ctx, w.Pool, w.Name, w.UUID)
	case "grow":
		return m.Grow(ctx, w.Pool, w.Name, w.UUID, w.GiB)
	case "mark":
		return m.AddOwnershipTag(ctx, w.Pool, w.Name, w.UUID)
	case "detach":
		if v, err := m.findOwned(ctx, w.Pool, w.Name, w.UUID); err != nil || v == nil || !v.OwnedByTarget {
			return cmp.Or(err, errors.New("no EBS target has this volume"))
		}
		return m.Delete(ctx, w.Pool, w.Name, w.UUID)
	case "delete":
		return m.Delete(ctx, w.Pool, w.Name, w.UUID)
	}
	return fmt.Errorf("unknown command %q", args[0])
}
