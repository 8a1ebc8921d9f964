// Package nfs generates the configuration of the NFS server for one shared volume.
//
// The server is NFS-Ganesha. It is packaged by distributions, runs in a pod as an ordinary process, and
// several instances can run on one node. The kernel server, in contrast, is shared by all volumes in a
// network namespace, and its threads outlive their pod.
//
// The package performs no I/O.
package nfs

import (
	"fmt"
	"regexp"
	"strings"
	"text/template"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
)

// Directories below which the server's data and state are mounted.
const (
	DataDir  = "/srv/exports/"
	StateDir = "/var/lib/nfs/ganesha/"
)

// Export describes the exported volume. Templates refer to its fields by name.
type Export struct {
	// Resource is the name of the volume, and the path under which clients mount it.
	Resource string
	// Squash selects the client users that are mapped to the anonymous user.
	Squash string
	// Port, ExportID and DbusPrefix are the same for all servers, because each runs in its own pod.
	Port, ExportID int
	DbusPrefix     string
}

var validName = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)

// New validates its arguments and returns an Export.
func New(name, squash string) (Export, error) {
	if !validName.MatchString(name) {
		return Export{}, fmt.Errorf("%q is not a valid volume name", name)
	}
	if !validName.MatchString(squash) {
		return Export{}, fmt.Errorf("%q is not a valid squash mode, such as no_root_squash", squash)
	}
	return Export{Resource: name, Squash: squash, Port: share.Port, ExportID: 1, DbusPrefix: "holdfast"}, nil
}

// DefaultTemplate is the configuration template for storage classes that do not specify a template. The
// server's identity does not change when it moves, so clients can reclaim their files and locks during the
// grace period. The grace period ends early once all clients have done so.
const DefaultTemplate = `NFS_Core_Param {
  Protocols = 4;
  NFS_Port = {{.Port}};
  Enable_NLM = false;
  Enable_RQUOTA = false;
  Enable_UDP = false;
  fsid_device = true;
}
NFS_KRB5 { Active_krb5 = false; }
NFSv4 {
  RecoveryBackend = fs_ng;
  RecoveryRoot = "/var/lib/nfs/ganesha/{{.Resource}}";
  Server_Scope = "{{.Resource}}";
  Server_Owner = "{{.Resource}}";
  Lease_Lifetime = 20;
  Grace_Period = 30;
  Only_Numeric_Owners = true;
  UseGetpwnam = true;
}
EXPORT {
  Export_Id = {{.ExportID}};
  Path = "/srv/exports/{{.Resource}}";
  Pseudo = "/{{.Resource}}";
  Access_Type = RW;
  Squash = {{.Squash}};
  SecType = sys;
  FSAL { Name = VFS; }
}
`

// RenderConfig renders a configuration template.
func RenderConfig(text string, e Export) (string, error) {
	t, err := template.New("configuration").Option("missingkey=error").Parse(text)
	if err != nil {
		return "", fmt.Errorf("cannot parse the template: %w", err)
	}
	var out strings.Builder
	if err := t.Execute(&out, e); err != nil {
		return "", fmt.Errorf("cannot render the template; it may use Resource, Squash, Port, "+
			"ExportID and DbusPrefix: %w", err)
	}
	return out.String(), nil
}
