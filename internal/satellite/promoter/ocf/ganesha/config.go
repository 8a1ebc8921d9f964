package ganesha

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// serverSections make the server the same on every node: scope, owner, recovery data and, by DRBD's
// device numbers, file handles. The grace period ends early once all clients have reclaimed their state.
const serverSections = `NFS_Core_Param { Bind_addr = %s; Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false; Enable_UDP = false; fsid_device = true; }
NFS_KRB5 { Active_krb5 = false; }
NFSv4 { RecoveryRoot = %q; Server_Scope = %[3]q; Server_Owner = %[3]q; Lease_Lifetime = 15; Grace_Period = 20; Only_Numeric_Owners = true; }
`

const exportSection = `EXPORT {
  Export_Id = %s; Path = %[2]q; Pseudo = %[2]q; SecType = sys; Access_Type = None; Protocols = 4;
  Squash = %s; Anonymous_Uid = %s; Anonymous_Gid = %s;
  CLIENT { Clients = %s; Access_Type = RW; Protocols = 4; }
  FSAL { Name = VFS; }
}
`

// plain values cannot end a statement of the configuration.
var plain = regexp.MustCompile(`^[A-Za-z0-9_.:/,*-]+$`)

// configuration is the server's configuration file for the parameters of an agent.
func configuration(a *reactor.Agent) (string, error) {
	for _, name := range []string{"nfs_ip", "recovery_dir", "server_scope", "squash", "anonuid", "anongid", "clients"} {
		if !plain.MatchString(a.Param(name)) {
			return "", fmt.Errorf("parameter %s is missing or has special characters; use letters, digits and _ . : / , * -", name)
		}
	}
	out := fmt.Sprintf(serverSections, a.Param("nfs_ip"), a.Param("recovery_dir"), a.Param("server_scope"))
	if a.Param("export_path") == "" {
		return out, nil
	}
	paths, ids := strings.Split(a.Param("export_path"), ";"), strings.Split(a.Param("export_id"), ";")
	for i, folder := range paths {
		if len(ids) != len(paths) || !plain.MatchString(folder+ids[i]) {
			return "", errors.New("parameters export_path and export_id do not fit; give a plain path and a number for each export")
		}
		out += fmt.Sprintf(exportSection, ids[i], folder, a.Param("squash"), a.Param("anonuid"), a.Param("anongid"), a.Param("clients"))
	}
	return out, nil
}
