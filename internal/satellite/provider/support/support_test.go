package support_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/all"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/plantest"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/support"
)

const (
	lvmVersionOutput = "  LVM version:     2.03.16(2) (2022-05-18)\n  Library version: 1.02.185 (2022-05-18)\n" +
		"  Driver version:  4.47.0\n"
	lvmVersionWithoutDriver = "  LVM version:     2.03.16(2) (2022-05-18)\n  Library version: 1.02.185 (2022-05-18)\n"
	zfsVersionOutput        = "zfs-2.1.11-1+deb12u1\nzfs-kmod-2.1.11-1+deb12u1\n"
)

func TestCheck(t *testing.T) {
	h := &plantest.Host{T: t, Responses: []plantest.Response{
		{Tool: "lvm", Stdout: lvmVersionOutput}, {Tool: "zfs", Stdout: zfsVersionOutput},
		{Tool: "thin_check", Stdout: "0.9.0\n"}, {Tool: "losetup", Stdout: "losetup from util-linux 2.38.1\n"},
		{Tool: "holdfast-satellite", Stdout: "EC2 i-0123456789abcdef0\nSPDK v23.05\n"},
	}}
	got, err := support.Check(context.Background(), h, all.Providers()...)
	if err != nil {
		t.Fatal(err)
	}
	want := map[v1.ProviderKind]map[string]string{
		v1.ProviderKindDiskless:   {},
		v1.ProviderKindLvm:        {"lvm": "2.03.16", "device-mapper": "4.47.0"},
		v1.ProviderKindLvmThin:    {"lvm": "2.03.16", "device-mapper": "4.47.0", "thin_check": "0.9.0"},
		v1.ProviderKindZfs:        {"zfs": "2.1.11", "zfs-kmod": "2.1.11"},
		v1.ProviderKindZfsThin:    {"zfs": "2.1.11", "zfs-kmod": "2.1.11"},
		v1.ProviderKindFile:       {"losetup": "2.38.1"},
		v1.ProviderKindFileThin:   {"losetup": "2.38.1"},
		v1.ProviderKindEbsInit:    {"EC2": "i-0123456789abcdef0"},
		v1.ProviderKindSpdk:       {"SPDK": "23.05"},
		v1.ProviderKindRemoteSpdk: {},
		v1.ProviderKindEbsTarget:  {},
	}
	for kind, k := range got {
		if d := cmp.Diff(want[kind], k.Versions); d != "" || !k.Supported || len(k.Reasons) > 0 {
			t.Errorf("%s: %+v %s", kind, k, d)
		}
	}
	if len(got) != len(want) {
		t.Errorf("%d kinds, want %d", len(got), len(want))
	}
	if len(h.Commands) != 6 {
		t.Errorf("want each command to run once, got %q", h.Commands)
	}
}

func TestCheckReasons(t *testing.T) {
	missing := plantest.Response{Err: fs.ErrNotExist}
	for _, tc := range []struct {
		name   string
		lvm    plantest.Response
		zfs    plantest.Response
		kind   v1.ProviderKind
		reason string
	}{
		{"no lvm", missing, missing, v1.ProviderKindLvm, "lvm is not installed (package lvm2)"},
		{"no lvm in the path", plantest.Response{Err: fmt.Errorf("run lvm: %w", exec.ErrNotFound)}, missing,
			v1.ProviderKindLvm, "lvm is not installed"},
		{"no thin_check", plantest.Response{Stdout: lvmVersionOutput}, missing, v1.ProviderKindLvmThin,
			"thin_check is not installed (package thin-provisioning-tools)"},
		{"no device-mapper", plantest.Response{
			Stdout: lvmVersionWithoutDriver,
			Stderr: "/dev/mapper/control: open failed: No such device\n",
		}, missing,
			v1.ProviderKindLvm, "the kernel has no device-mapper: load the module dm_mod"},
		{"no module", missing, plantest.Response{
			Stdout: "zfs-2.1.11-1\n",
			Exit:   1,
		}, v1.ProviderKindZfs, "the kernel has no zfs-kmod: load the module zfs"},
		{"unexpected output", plantest.Response{
			Stderr: "segfault\n",
			Exit:   139,
		}, missing, v1.ProviderKindLvm, "lvm version exited with 139 without printing a version: segfault"},
	} {
		tc.lvm.Tool, tc.zfs.Tool = "lvm", "zfs"
		h := &plantest.Host{
			T: t,
			Responses: []plantest.Response{tc.lvm, tc.zfs,
				{
					Tool: "thin_check",
					Err:  fs.ErrNotExist,
				}, {Tool: "losetup", Err: fs.ErrNotExist}, {Tool: "holdfast-satellite", Err: fs.ErrNotExist}},
		}
		got, err := support.Check(context.Background(), h, all.Providers()...)
		if err != nil {
			t.Fatal(err)
		}
		if k := got[tc.kind]; k.Supported || !strings.Contains(strings.Join(k.Reasons, "; "), tc.reason) {
			t.Errorf("%s: %+v, want %q", tc.name, k, tc.reason)
		}
		if !got[v1.ProviderKindDiskless].Supported {
			t.Error("DISKLESS requires a tool")
		}
	}
}

// If the node cannot be queried, Check returns an error instead of reporting the tools as missing.
func TestCheckUnknown(t *testing.T) {
	h := &plantest.Host{T: t, Responses: []plantest.Response{{Tool: "losetup", Err: errors.New("timed out")}}}
	if got, err := support.Check(context.Background(), h, all.Providers()...); err == nil {
		t.Errorf("got %v, want an error", got)
	}
}
