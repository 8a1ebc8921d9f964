package mount

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"time"
)

// NFS describes an NFS export to mount.
type NFS struct {
	// Server is the address of the server, as host:port.
	Server, Path string
	Target       string
	Options      []string
	ReadOnly     bool
}

// probeTimeout limits the test connection that precedes a mount. If the server is unreachable, the mount
// itself would block the caller for minutes.
const probeTimeout = 3 * time.Second

// MountNFS implements Mounter.
func (Host) MountNFS(ctx context.Context, n NFS) error {
	d := net.Dialer{Timeout: probeTimeout}
	conn, err := d.DialContext(ctx, "tcp", n.Server)
	if err != nil {
		return fmt.Errorf("the NFS server is not reachable yet, or this node's address is missing from the "+
			"NetworkPolicy linstor-csi-nfs-nodes-only: %w", err)
	}
	server, local := conn.RemoteAddr().(*net.TCPAddr), conn.LocalAddr().(*net.TCPAddr)
	if err := conn.Close(); err != nil {
		return fmt.Errorf("cannot probe the NFS server: %w", err)
	}
	if err := os.MkdirAll(n.Target, 0o750); err != nil {
		return fmt.Errorf("cannot create the mount point: %w", err)
	}
	return execute(ctx, n.mountCommand(server, local))
}

// mountCommand returns the command that mounts the export. It passes the addresses directly to the kernel, so
// the image needs no mount helper. With noresvport, the client reconnects from a new port and thereby reaches
// a server that has moved; connections from the old port would still be routed to the old location. The
// user's options come last and take precedence.
func (n NFS) mountCommand(server, local *net.TCPAddr) command {
	opts := []string{"vers=4.2", "proto=tcp", "port=" + fmt.Sprint(server.Port), "addr=" + server.IP.String(),
		"clientaddr=" + local.IP.String(),
		"hard", "noresvport", "timeo=100", "retrans=2"}
	if server.IP.To4() == nil {
		opts[1] = "proto=tcp6"
	}
	access := "-w"
	if n.ReadOnly {
		access = "-r"
	}
	host := server.IP.String()
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return command{
		args: []string{"mount", "-i", access, "-t", "nfs4", "-o", strings.Join(append(opts, n.Options...), ","),
			host + ":" + n.Path, n.Target},
	}
}
