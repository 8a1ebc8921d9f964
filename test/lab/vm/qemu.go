package vm

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
)

// qemu is a running QEMU process.
type qemu struct {
	cmd    *exec.Cmd
	qmp    *qmp
	stderr *bytes.Buffer
	ended  chan struct{}
}

// hardware returns the QEMU options that define the virtual hardware. A saved state can only be restored on
// the same hardware, so these options are part of the state's cache key.
func hardware(a accel, memoryMiB int) []string {
	return []string{
		"-nodefaults", "-no-user-config", "-display", "none", "-no-reboot",
		"-machine", "q35", "-accel", a.Accel, "-cpu", a.CPU,
		// With a single possible CPU, QEMU before 8.1 emulates no memory barriers. A virtio disk can then lose a
		// notification, and hangs for good.
		"-smp", "1,maxcpus=2", "-m", strconv.Itoa(memoryMiB),
		"-object", "rng-random,id=rng0,filename=/dev/urandom", "-device", "virtio-rng-pci,rng=rng0",
	}
}

// arguments returns the QEMU command line of the VM.
func (n *Node) arguments(d disks) []string {
	args := hardware(n.lab.accel, cmp.Or(n.memoryMiB, defaultMemoryMiB))
	args = append(args,
		"-name", n.Name(),
		"-kernel", n.lab.image.kernel(), "-initrd", n.lab.initrd,
		"-append", fmt.Sprintf("%s%s lab.node=%d", kernelArguments, n.lab.accel.tuning(), n.index),
		"-chardev", "file,id=console,append=on,path="+n.ConsoleLog(), "-serial", "chardev:console",
		"-qmp", "stdio",
		"-drive", "if=none,id=root,format=qcow2,cache=unsafe,discard=unmap,file="+d.root,
		"-device", "virtio-blk-pci,drive=root,serial=root",
	)
	for i, path := range d.data {
		id := fmt.Sprintf("data%d", i+1)
		args = append(args,
			"-drive", "if=none,format=raw,cache=unsafe,discard=unmap,id="+id+",file="+path,
			"-device", fmt.Sprintf("virtio-blk-pci,drive=%s,serial=%s-%s", id, n.Name(), id))
	}
	if d.extra != "" {
		args = append(args,
			"-drive", "if=none,id=extra,format=qcow2,cache=unsafe,file="+d.extra,
			"-device", "virtio-blk-pci,drive=extra,serial=extra")
	}
	for _, nw := range allNetworks {
		id := fmt.Sprintf("net%d", int(nw))
		args = append(args,
			"-netdev", "tap,script=no,downscript=no,id="+id+",ifname="+nw.tap(n.index),
			"-device", "virtio-net-pci,romfile=,netdev="+id+",mac="+nw.mac(n.index))
	}
	return args
}

// start starts QEMU inside the namespace.
func (l *Lab) start(args []string, pidFile string) (*qemu, error) {
	q := &qemu{cmd: exec.Command("qemu-system-x86_64", args...), stderr: new(bytes.Buffer), ended: make(chan struct{})}
	q.cmd.Stderr = q.stderr
	stdin, err := q.cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("start QEMU: %w", err)
	}
	stdout, err := q.cmd.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("start QEMU: %w", err)
	}
	// QEMU gets its own process group, or Ctrl-C would kill it before the lab can clean up. Pdeathsig ensures
	// that it does not outlive this process.
	q.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := l.launch(q.cmd); err != nil {
		return nil, fmt.Errorf("start QEMU: %w", err)
	}
	q.qmp = newQMP(stdin, stdout)
	go func() {
		_ = q.cmd.Wait() // it was killed, or the reason is on stderr
		close(q.ended)
	}()
	if err := os.WriteFile(pidFile, []byte(strconv.Itoa(q.cmd.Process.Pid)), 0o644); err != nil {
		q.kill()
		return nil, fmt.Errorf("write QEMU's PID file: %w", err)
	}
	return q, nil
}

// kill stops QEMU instantly and waits for it to exit.
func (q *qemu) kill() {
	_ = q.cmd.Process.Kill() // it may have exited already
	<-q.ended
}

func (q *qemu) handshake(ctx context.Context) error {
	if err := q.qmp.call(ctx, "qmp_capabilities", nil, nil); err != nil {
		return fmt.Errorf("%w: %s", err, tail(q.stderr.String(), 5))
	}
	return nil
}

// launcher starts all processes from one thread that lives as long as the lab, because the kernel sends the
// parent-death signal when the starting thread exits.
func (l *Lab) launcher() {
	runtime.LockOSThread()
	err := l.ns.enter()
	for cmd := range l.launches {
		if err != nil {
			cmd.done <- err
			continue
		}
		cmd.done <- cmd.cmd.Start()
	}
}

type launch struct {
	cmd  *exec.Cmd
	done chan error
}

func (l *Lab) launch(cmd *exec.Cmd) error {
	request := launch{cmd: cmd, done: make(chan error, 1)}
	l.launches <- request
	return <-request.done
}

// disks holds the paths of a VM's disk images.
type disks struct {
	root string
	data []string
	// extra is the disk that Extend has added, if any.
	extra string
}

// Extend sets the VM's memory size and adds a private copy of a raw disk image, which appears as
// /dev/disk/by-id/virtio-extra. Both apply from the next PowerOn until Fresh.
func (n *Node) Extend(ctx context.Context, memoryMiB int, image string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	overlay := filepath.Join(n.lab.runDir(), n.Name()+"-extra.qcow2")
	if _, err := run(ctx, "qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", image, overlay); err != nil {
		return fmt.Errorf("create the extra disk: %w", err)
	}
	n.memoryMiB, n.disks.extra = memoryMiB, overlay
	return nil
}

// createDisks creates an overlay of the root image and empty data disks.
func (n *Node) createDisks(ctx context.Context, dir, backing, format string) (disks, error) {
	d := disks{root: filepath.Join(dir, n.Name()+"-root.qcow2")}
	if _, err := run(ctx, "qemu-img", "create", "-q", "-f", "qcow2", "-F", format, "-b", backing, d.root); err != nil {
		return d, fmt.Errorf("create root disk: %w", err)
	}
	for i := 1; i <= dataDisks; i++ {
		path := filepath.Join(dir, fmt.Sprintf("%s-data%d.img", n.Name(), i))
		if err := os.RemoveAll(path); err != nil {
			return d, fmt.Errorf("create data disk: %w", err)
		}
		f, err := os.Create(path)
		if err != nil {
			return d, fmt.Errorf("create data disk: %w", err)
		}
		defer f.Close()
		if err := f.Truncate(dataDiskSize); err != nil {
			return d, fmt.Errorf("create data disk: %w", err)
		}
		d.data = append(d.data, path)
	}
	return d, nil
}
