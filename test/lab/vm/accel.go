package vm

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/wire"
)

const (
	accelKVM = "kvm"
	accelTCG = "tcg"
)

// probeTimeout is how long a guest may take to reach user space under KVM. A working KVM needs about a
// second; broken nested virtualization hangs instead of failing.
const probeTimeout = 15 * time.Second

// accel holds the values of QEMU's -accel and -cpu options.
type accel struct{ Accel, CPU string }

// emulation disables fast string instructions, AVX and five-level page tables. Guests prefer them, but they
// are slow to emulate. Linux does not boot if it finds FSRM, which newer QEMU versions have, without ERMS.
var emulation = accel{"tcg,thread=multi,tb-size=512", "max,-erms,-fsrm,-avx,-avx2,-la57,-smap,-pku"}

// tuning returns extra kernel arguments for an emulated VM. Without address randomization, QEMU translates a
// binary once instead of on every start.
func (a accel) tuning() string {
	if a != emulation {
		return ""
	}
	return " norandmaps init_on_alloc=0 apparmor=0 " + clockArgument()
}

// clockArgument returns the kernel argument that sets the guest's TSC frequency to the host's. On a busy host
// the guest miscalibrates it, and its clock can run ten times too fast. The HPET is also accurate, but slow
// to read.
func clockArgument() string {
	info, _ := os.ReadFile("/proc/cpuinfo")
	_, rest, _ := strings.Cut(string(info), "\nbogomips")
	var bogomips float64 // on x86, twice the TSC frequency in MHz
	if _, err := fmt.Sscanf(rest, " : %f", &bogomips); err != nil || runtime.GOARCH != "amd64" {
		return "clocksource=hpet"
	}
	return fmt.Sprintf("tsc_early_khz=%.0f", bogomips*500)
}

// candidates are tried in order. Some nested hosts advertise a CPU feature that cannot be enabled.
var candidates = []accel{
	{accelKVM, "host"},
	{accelKVM, "host,-arch-capabilities"},
}

// chooseAccel selects KVM if a guest boots with it, and emulation otherwise. The result is cached until the
// host reboots.
func chooseAccel(ctx context.Context, c Config, img image, initrd string) (accel, error) {
	if c.Accel == accelTCG {
		return emulation, nil
	}
	key, err := accelKey(ctx, img, c.Accel)
	if err != nil {
		return accel{}, err
	}
	cacheFile := filepath.Join(c.CacheDir, "accel-"+key)
	var known accel
	if data, err := os.ReadFile(cacheFile); err == nil && json.Unmarshal(data, &known) == nil {
		return known, nil
	}
	found, err := probeAll(ctx, c, img, initrd)
	if err != nil {
		return accel{}, err
	}
	data, err := json.Marshal(found)
	if err != nil {
		return accel{}, fmt.Errorf("encode accelerator: %w", err)
	}
	if err := os.WriteFile(cacheFile, data, 0o644); err != nil {
		return accel{}, fmt.Errorf("cache accelerator: %w", err)
	}
	return found, nil
}

func accelKey(ctx context.Context, img image, forced string) (string, error) {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", fmt.Errorf("read the host's boot ID: %w", err)
	}
	version, err := run(ctx, "qemu-system-x86_64", "--version")
	if err != nil {
		return "", err
	}
	return keyOf(string(boot), version, img.key, forced, fmt.Sprint(emulation, candidates)), nil
}

func probeAll(ctx context.Context, c Config, img image, initrd string) (accel, error) {
	var reasons []error
	if f, err := os.OpenFile("/dev/kvm", os.O_RDWR, 0); err != nil {
		reasons = append(reasons, err)
	} else {
		f.Close()
		for _, a := range candidates {
			err := probe(ctx, a, img, initrd)
			if err == nil {
				return a, nil
			}
			if ctx.Err() != nil {
				return accel{}, ctx.Err()
			}
			reasons = append(reasons, err)
		}
	}
	cause := errors.Join(reasons...)
	if c.Accel == accelKVM {
		return accel{}, fmt.Errorf("HOLDFAST_LAB_ACCEL is kvm, but no guest boots with KVM: %w", cause)
	}
	c.Log.Info("KVM is not usable, falling back to emulation", "cause", cause)
	return emulation, nil
}

// probe boots a guest and checks that the agent prints the probe marker.
func probe(ctx context.Context, a accel, img image, initrd string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	args := append(hardware(a, defaultMemoryMiB), "-nic", "none", "-kernel", img.kernel(), "-initrd", initrd,
		"-append", kernelArguments+" "+wire.ProbeArgument, "-serial", "stdio")
	cmd := exec.CommandContext(ctx, "qemu-system-x86_64", args...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if strings.Contains(out.String(), wire.ProbeMarker) {
		return nil
	}
	if ctx.Err() != nil {
		return fmt.Errorf("%s, CPU %s: the guest did not reach user space within %s", a.Accel, a.CPU, probeTimeout)
	}
	return fmt.Errorf("%s, CPU %s: the guest did not reach user space: %w: %s",
		a.Accel, a.CPU, err, tail(errs.String(), 2))
}
