package class

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// NFS configures the NFS export of a volume that several nodes use at the same time.
type NFS struct {
	// Squash selects the client users that the server maps to the anonymous user.
	Squash string
	// ConfigTemplate is the path of a configuration template in the server's pod. If it is empty, the default
	// template is used.
	ConfigTemplate string
	// RecoveryVolumeKiB is the size of the volume for the client recovery state, which the server needs after a
	// failover.
	RecoveryVolumeKiB int64
}

// minRecoveryVolumeBytes is the space needed for the smallest ext4 journal and a few files.
const minRecoveryVolumeBytes = 64 << 20

func setNFSSquash(c *Class, v string) error {
	known := []string{"no_root_squash", "root_squash", "root_id_squash", "all_squash"}
	if !slices.Contains(known, strings.ToLower(v)) {
		return fmt.Errorf("unknown squash mode %q; valid modes are %s", v, strings.Join(known, ", "))
	}
	c.NFS.Squash = strings.ToLower(v)
	return nil
}

var configPathPattern = regexp.MustCompile(`^/etc/[A-Za-z0-9._/-]+$`)

// defaultTemplate is the path of the default template in LINSTOR's CSI driver. Holdfast has this template
// built in.
const defaultTemplate = "/etc/nfs-helper/default-config.tmpl"

func setNFSConfigTemplate(c *Class, v string) error {
	if !configPathPattern.MatchString(v) || path.Clean(v) != v {
		return fmt.Errorf("%q is not the path of a file below /etc in the server pods; "+
			"mount the file there with nfsServer.podTemplate of the LinstorCluster", v)
	}
	if v != defaultTemplate {
		c.NFS.ConfigTemplate = v
	}
	return nil
}
