// Package share defines the names that the driver and the operator use for shared (ReadWriteMany) volumes. An
// NFS server in a pod mounts such a volume, and all nodes access it over NFS.
//
// A shared volume has two persistent volumes. The user's persistent volume is bound to the claim, and nodes
// need only its NFS address. The server's persistent volume refers to the resource itself and is restricted
// to one pod: Kubernetes does not start a second pod, and DRBD does not let a second node write.
//
// The package performs no I/O.
package share

import (
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// Volume attributes of a persistent volume.
const (
	// ExportAttribute holds the URL at which a shared volume is exported.
	ExportAttribute = handle.Driver + "/nfs-export"
	// SquashAttribute holds the squash mode of the export. ConfigTemplateAttribute holds the path of the
	// configuration template in the server's pod.
	SquashAttribute         = handle.Driver + "/nfs-squash"
	ConfigTemplateAttribute = handle.Driver + "/nfs-config-template"
)

// Port and directory layout of an NFS server.
const (
	// Port is the port on which every server listens in its pod. It is not the standard NFS port, because any
	// tenant can make a node mount from that port with a pod volume of type nfs.
	Port = 12049
	// DataDir is the directory for user data.
	DataDir = "data"
	// StateDir is the directory for the client recovery state, which a server needs when it starts on another node.
	StateDir = "state"
)

const serverSuffix = "/nfs"

// ServerHandle returns the volume handle with which the NFS server mounts a resource.
func ServerHandle(resource string) string { return resource + serverSuffix }

// ParseServerHandle returns the resource of a server handle. For any other handle, it returns the handle
// unchanged and false.
func ParseServerHandle(volume string) (resource string, ok bool) {
	return strings.CutSuffix(volume, serverSuffix)
}

var dnsLabel = regexp.MustCompile(`^[a-z0-9-]{1,58}[a-z0-9]$`)

// Name returns the name of all Kubernetes objects that export a resource.
func Name(resource string) string {
	if dnsLabel.MatchString(resource) {
		return "nfs-" + resource
	}
	return "nfs-" + handle.HashUUID(handle.Driver, resource)
}

// URL returns the NFS URL of a resource.
func URL(namespace, resource string) string {
	return (&url.URL{
		Scheme: "nfs",
		Host:   net.JoinHostPort(Name(resource)+"."+namespace+".svc", fmt.Sprint(Port)),
		Path:   "/" + resource,
	}).String()
}

// Namespace returns the namespace of the NFS server from the URL of its volume.
func Namespace(export string) (string, error) {
	u, err := url.Parse(export)
	if err != nil {
		return "", fmt.Errorf("attribute %s: %w", ExportAttribute, err)
	}
	parts := strings.Split(u.Hostname(), ".")
	if u.Scheme != "nfs" || len(parts) < 2 {
		return "", fmt.Errorf("attribute %s: %q is not of the form nfs://SERVICE.NAMESPACE.svc/VOLUME",
			ExportAttribute, export)
	}
	return parts[1], nil
}

// Address returns the address at which a node reaches a volume, given its export URL. LINSTOR's driver
// exports all volumes through one Service, with one port per volume. Its URLs are mapped to the per-volume
// Service that Holdfast uses.
func Address(export, resource string) (string, error) {
	namespace, err := Namespace(export)
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(Name(resource)+"."+namespace+".svc", fmt.Sprint(Port)), nil
}
