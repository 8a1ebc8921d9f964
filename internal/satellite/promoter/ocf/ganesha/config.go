package ganesha

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// serverSections makes the server identical on every node. It has the same scope, owner and recovery data,
// and the same file handles, because they are based on DRBD's device numbers. The grace period ends early
// once all clients have reclaimed their state.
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

// safeValue matches values that cannot terminate a configuration statement.
var safeValue = regexp.MustCompile(`^[A-Za-z0-9_.:/,*-]+$`)

// renderConfig returns the server's configuration file for the parameters of an agent.
func renderConfig(a *reactor.Agent) (string, error) {
	for _, name := range []string{"nfs_ip", "recovery_dir", "server_scope", "squash", "anonuid", "anongid", "clients"} {
		if !safeValue.MatchString(a.Param(name)) {
			return "", fmt.Errorf("parameter %s is missing or contains special characters; use letters, "+
				"digits and _ . : / , * -", name)
		}
	}
	out := fmt.Sprintf(serverSections, a.Param("nfs_ip"), a.Param("recovery_dir"), a.Param("server_scope"))
	if a.Param("export_path") == "" {
		return out, nil
	}
	paths, ids := strings.Split(a.Param("export_path"), ";"), strings.Split(a.Param("export_id"), ";")
	for i, dir := range paths {
		if len(ids) != len(paths) || !safeValue.MatchString(dir+ids[i]) {
			return "", errors.New("parameters export_path and export_id do not match; " +
				"specify a path without special characters and an ID for each export")
		}
		out += fmt.Sprintf(exportSection, ids[i], dir, a.Param("squash"), a.Param("anonuid"), a.Param("anongid"),
			a.Param("clients"))
	}
	return out, nil
}
