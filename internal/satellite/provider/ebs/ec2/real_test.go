package ec2

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/tools"
)

// startEmulator starts moto, an EC2 emulator.
func startEmulator(t *testing.T) Access {
	t.Helper()
	tools.Need(t, "moto_server")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := l.Addr().String()
	l.Close()
	_, port, _ := net.SplitHostPort(address)
	cmd := exec.Command("moto_server", "-H", "127.0.0.1", "-p", port)
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Log(log.String())
		}
	})
	a := Access{
		Endpoint:  "http://" + address,
		Region:    "eu-central-1",
		Zone:      "eu-central-1a",
		AccessKey: "AKIAEXAMPLE",
		SecretKey: "secret",
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	wait := Machine{PollInterval: 100 * time.Millisecond}
	if err := wait.poll(ctx, func() (bool, error) { _, err := a.describe(ctx); return err == nil, nil }); err != nil {
		t.Fatalf("the server does not respond: %v", err)
	}
	return a
}

// startInstance starts an emulated instance. Its devices exist as soon as they are attached.
func startInstance(t *testing.T, a Access, host string, used map[string]bool) Machine {
	t.Helper()
	var out struct {
		ID string `xml:"instancesSet>item>instanceId"`
	}
	err := a.call(t.Context(), "RunInstances", url.Values{
		"ImageId":                    {"ami-12c6146b"},
		"MinCount":                   {"1"},
		"MaxCount":                   {"1"},
		"Placement.AvailabilityZone": {a.Zone},
	}, &out)
	if err != nil || out.ID == "" {
		t.Fatalf("cannot start instance %s: %v", host, err)
	}
	return Machine{Access: a, Instance: out.ID, Host: host, PollInterval: 10 * time.Millisecond,
		FindDevice: func(id, _ string) (string, bool, error) { return "/dev/" + id, used[id], nil }}
}

// TestVolumeLifecycle checks that a volume is created once, listed, grown, kept while it is in use, and
// deleted. Volumes of other instances and other owners are not touched.
func TestVolumeLifecycle(t *testing.T) {
	a := startEmulator(t)
	used := map[string]bool{}
	m, other := startInstance(t, a, "n1", used), startInstance(t, a, "n2", used)
	ctx := t.Context()
	input, err := json.Marshal(a)
	if err != nil {
		t.Fatal(err)
	}
	run := func(m Machine, line string) ([]Volume, error) {
		var out bytes.Buffer
		m.Access = Access{}
		err := RunCommand(ctx, m, strings.Fields(line), bytes.NewReader(input), &out)
		var list []Volume
		_ = json.Unmarshal(out.Bytes(), &list) // Only list prints output.
		return list, err
	}
	must := func(line string) []Volume {
		t.Helper()
		list, err := run(m, line)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		return list
	}
	const volumeArgs = " --pool ebs --name r_00000 --uuid u1"
	for range 2 {
		must("create" + volumeArgs + " --gib 8 --type gp3 --tag owner=shop")
	}
	list := must("list --pool ebs")
	listed := len(list) == 1 && list[0].UUID == "u1" && list[0].Name == "r_00000"
	if !listed || list[0].GiB != 8 || list[0].Path == "" {
		t.Fatalf("unexpected list %+v", list)
	}
	must("grow" + volumeArgs + " --gib 12")
	if list = must("list --pool ebs"); list[0].GiB != 12 {
		t.Errorf("after growing: %+v", list[0])
	}
	if seen, err := run(other, "list --pool ebs"); err != nil || len(seen) != 0 {
		t.Errorf("another instance lists %+v: %v", seen, err)
	}
	for _, line := range []string{"delete --pool ebs --name r_00000 --uuid u2",
		"create --pool ebs --name r_00000 --uuid u2 --gib 1 --type gp3"} {
		if _, err := run(m, line); err == nil {
			t.Errorf("%q succeeded on a volume with a different UUID", line)
		}
	}
	used[list[0].ID] = true
	if _, err := run(m, "delete"+volumeArgs); err == nil {
		t.Error("a volume was deleted while it was in use")
	}
	delete(used, list[0].ID)
	for range 2 {
		must("delete" + volumeArgs)
	}
	if list = must("list --pool ebs"); len(list) != 0 {
		t.Errorf("after the deletion: %+v", list)
	}
	m.Access = a
	m.Endpoint += "/nothing"
	if _, err := m.List(ctx, "ebs"); err == nil {
		t.Error("List succeeded with a wrong endpoint")
	} else if _, isAPIError := errors.AsType[*APIError](err); !isAPIError {
		t.Errorf("List with a wrong endpoint returned %v, want an APIError", err)
	}
}

// TestTargetVolume checks that instances can attach the volume of a target in turn but cannot delete it.
func TestTargetVolume(t *testing.T) {
	a, ctx := startEmulator(t), t.Context()
	zone := Machine{Access: a, Host: TargetHost, PollInterval: 10 * time.Millisecond}
	if err := zone.Create(ctx, CreateRequest{
		Pool: "EBSPool",
		Name: "r_00000",
		UUID: "u1",
		Type: "gp3",
		GiB:  1,
	}); err != nil {
		t.Fatal(err)
	}
	for _, host := range []string{"n1", "n2"} {
		m := startInstance(t, a, host, nil)
		if err := m.Attach(ctx, "cloud", "r_00000", "u1"); err != nil {
			t.Fatal(err)
		}
		if zone.Delete(ctx, "EBSPool", "r_00000", "u1") == nil {
			t.Fatal("the target deleted an attached volume")
		}
		if err := m.Delete(ctx, "cloud", "r_00000", "u1"); err != nil {
			t.Fatal(err)
		}
		if left, err := zone.List(ctx, "EBSPool"); err != nil || len(left) != 1 || left[0].OtherInstance != "" {
			t.Fatalf("after %s detached the volume, the zone has %+v, %v", host, left, err)
		}
	}
	err := zone.Delete(ctx, "EBSPool", "r_00000", "u1")
	if left, _ := zone.List(ctx, "EBSPool"); err != nil || len(left) > 0 {
		t.Errorf("after the deletion the zone has %+v, %v", left, err)
	}
}
