// Command holdfast-nfs exports one shared volume over NFS. It writes the configuration and then replaces
// itself with NFS-Ganesha.
package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/holdfast-storage/holdfast/k8s/internal/nfs"
)

const configPath = "/run/ganesha/ganesha.conf"

func main() {
	volume := flag.String("volume", "", "volume to export")
	squash := flag.String("squash", "no_root_squash", "which client users are mapped to the anonymous user")
	templateFile := flag.String("config-template", "", "configuration template to use instead of the default")
	flag.Parse()
	if err := run(*volume, *squash, *templateFile); err != nil {
		fmt.Fprintln(os.Stderr, "holdfast-nfs:", err)
		os.Exit(1)
	}
}

// checkFileHandles verifies that files can be opened by handle, which is how NFS clients refer to them.
// Without this check, the server would keep running without exporting the volume.
func checkFileHandles(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("cannot open the volume: %w", err)
	}
	defer f.Close()
	h, _, err := unix.NameToHandleAt(int(f.Fd()), "", unix.AT_EMPTY_PATH)
	if err != nil {
		return fmt.Errorf("cannot get a file handle in %s: %w; the pod's seccomp profile must allow name_to_handle_at",
			dir, err)
	}
	fd, err := unix.OpenByHandleAt(int(f.Fd()), h, unix.O_RDONLY)
	if err != nil {
		return fmt.Errorf("cannot open a file handle in %s: %w; the pod needs the capability DAC_READ_SEARCH and a "+
			"seccomp profile that allows open_by_handle_at", dir, err)
	}
	return unix.Close(fd)
}

func run(volume, squash, templateFile string) error {
	e, err := nfs.New(volume, squash)
	if err != nil {
		return err
	}
	if err := checkFileHandles(nfs.DataDir + volume); err != nil {
		return err
	}
	text := nfs.DefaultTemplate
	if templateFile != "" {
		data, err := os.ReadFile(templateFile)
		if err != nil {
			return fmt.Errorf("nfsConfigTemplate: %w; mount the file into the servers with nfsServer.podTemplate of "+
				"the LinstorCluster", err)
		}
		text = string(data)
	}
	conf, err := nfs.RenderConfig(text, e)
	if err == nil {
		err = os.MkdirAll("/run/ganesha", 0o755)
	}
	if err == nil {
		err = os.WriteFile(configPath, []byte(conf), 0o644)
	}
	if err != nil {
		return err
	}
	server, err := exec.LookPath("ganesha.nfsd")
	if err != nil {
		return fmt.Errorf("NFS-Ganesha is missing from the image, "+
			"which needs the packages nfs-ganesha and nfs-ganesha-vfs: %w", err)
	}
	return syscall.Exec(server, []string{server, "-F", "-L", "STDOUT", "-N", "EVENT", "-p", "/run/ganesha/pid", "-f",
		configPath}, os.Environ())
}
