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

// server starts an imitation of EC2 that speaks its protocol.
func server(t *testing.T) Access {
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
	a := Access{Endpoint: "http://" + address, Region: "eu-central-1", Zone: "eu-central-1a", AccessKey: "AKIAEXAMPLE", SecretKey: "secret"}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	wait := Machine{Pause: 100 * time.Millisecond}
	if err := wait.until(ctx, func() (bool, error) { _, err := a.describe(ctx); return err == nil, nil }); err != nil {
		t.Fatalf("the server does not answer: %v", err)
	}
	return a
}

// instance starts a machine at the server. Its devices are there as soon as they are attached.
func instance(t *testing.T, a Access, host string, used map[string]bool) Machine {
	t.Helper()
	var out struct {
		ID string `xml:"instancesSet>item>instanceId"`
	}
	err := a.call(t.Context(), "RunInstances", url.Values{"ImageId": {"ami-12c6146b"}, "MinCount": {"1"}, "MaxCount": {"1"}, "Placement.AvailabilityZone": {a.Zone}}, &out)
	if err != nil || out.ID == "" {
		t.Fatalf("start the instance %s: %v", host, err)
	}
	return Machine{Access: a, Instance: out.ID, Host: host, Pause: 10 * time.Millisecond,
		Find: func(id, _ string) (string, bool, error) { return "/dev/" + id, used[id], nil }}
}

// TestLifeOfAVolume: a volume is made once, found, grown, kept while it is used, and deleted; no other
// machine's and nobody else's volume is touched.
func TestLifeOfAVolume(t *testing.T) {
	a := server(t)
	used := map[string]bool{}
	m, other := instance(t, a, "n1", used), instance(t, a, "n2", used)
	ctx := t.Context()
	input, err := json.Marshal(a)
	if err != nil {
		t.Fatal(err)
	}
	run := func(m Machine, line string) ([]Volume, error) {
		var out bytes.Buffer
		m.Access = Access{}
		err := Command(ctx, m, strings.Fields(line), bytes.NewReader(input), &out)
		var list []Volume
		_ = json.Unmarshal(out.Bytes(), &list) // only lists answer something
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
	const who = " --pool ebs --name r_00000 --uuid u1"
	for range 2 {
		must("create" + who + " --gib 8 --type gp3 --tag owner=shop")
	}
	list := must("list --pool ebs")
	if len(list) != 1 || list[0].UUID != "u1" || list[0].GiB != 8 || list[0].Path == "" || list[0].Name != "r_00000" {
		t.Fatalf("the list is %+v", list)
	}
	must("grow" + who + " --gib 12")
	if list = must("list --pool ebs"); list[0].GiB != 12 {
		t.Errorf("after growing it is %+v", list[0])
	}
	if seen, err := run(other, "list --pool ebs"); err != nil || len(seen) != 0 {
		t.Errorf("another machine sees %+v: %v", seen, err)
	}
	for _, line := range []string{"delete --pool ebs --name r_00000 --uuid u2", "create --pool ebs --name r_00000 --uuid u2 --gib 1 --type gp3"} {
		if _, err := run(m, line); err == nil {
			t.Errorf("%q has worked on another one's volume", line)
		}
	}
	used[list[0].ID] = true
	if _, err := run(m, "delete"+who); err == nil {
		t.Error("a volume was deleted while it was used")
	}
	delete(used, list[0].ID)
	for range 2 {
		must("delete" + who)
	}
	if list = must("list --pool ebs"); len(list) != 0 {
		t.Errorf("after the deletion there is %+v", list)
	}
	m.Access = a
	m.Endpoint += "/nothing"
	if _, err := m.List(ctx, "ebs"); err == nil {
		t.Error("a wrong address answers a list")
	} else if _, refused := errors.AsType[*Refusal](err); !refused {
		t.Errorf("a wrong address answers %v", err)
	}
}

// TestVolumeOfATarget: instances attach the volume of a target in turn, and cannot delete it.
func TestVolumeOfATarget(t *testing.T) {
	a, ctx := server(t), t.Context()
	zone := Machine{Access: a, Host: TargetHost, Pause: 10 * time.Millisecond}
	if err := zone.Create(ctx, Wish{Pool: "EBSPool", Name: "r_00000", UUID: "u1", Type: "gp3", GiB: 1}); err != nil {
		t.Fatal(err)
	}
	for _, host := range []string{"n1", "n2"} {
		m := instance(t, a, host, nil)
		if err := m.Attach(ctx, "cloud", "r_00000", "u1"); err != nil {
			t.Fatal(err)
		}
		if zone.Delete(ctx, "EBSPool", "r_00000", "u1") == nil {
			t.Fatal("the target has deleted an attached volume")
		}
		if err := m.Delete(ctx, "cloud", "r_00000", "u1"); err != nil {
			t.Fatal(err)
		}
		if left, err := zone.List(ctx, "EBSPool"); err != nil || len(left) != 1 || left[0].Elsewhere != "" {
			t.Fatalf("after %s has let go the zone has %+v, %v", host, left, err)
		}
	}
	err := zone.Delete(ctx, "EBSPool", "r_00000", "u1")
	if left, _ := zone.List(ctx, "EBSPool"); err != nil || len(left) > 0 {
		t.Errorf("after the deletion the zone has %+v, %v", left, err)
	}
}
