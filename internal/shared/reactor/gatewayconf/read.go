package gatewayconf

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

var fileName = regexp.MustCompile(`^` + regexp.QuoteMeta(Dir) +
	`linstor-gateway-(iscsi|nfs|nvmeof)-([A-Za-z0-9_-]+)\.toml$`)

// IsTargetPath reports whether file is the path of a target's file.
func IsTargetPath(file string) bool { return fileName.MatchString(file) }

// Read converts a LINSTOR Gateway file into a target. The target keeps the identifiers that its clients know.
//
// If the path is not that of a target's file, the target is nil. If the file is invalid, or has settings that
// a target cannot represent, Read returns an error together with an incomplete target. Such a target may be
// listed but must not be adopted.
func Read(file string, content []byte) (*model.Target, error) {
	m := fileName.FindStringSubmatch(file)
	if m == nil {
		return nil, fmt.Errorf("%s is not the configuration file of a gateway target", file)
	}
	t := &model.Target{
		Kind:             model.TargetKind(strings.Replace(m[1], "nvmeof", "nvme-of", 1)),
		ID:               m[2],
		Definition:       m[2],
		ReplacedChecksum: Checksum(string(content)),
	}
	parsed, err := snippet.Parse(file, content)
	if err != nil {
		return t, err
	}
	if len(parsed.Services) != 1 || parsed.Services[0].Resource != t.Definition ||
		len(parsed.OtherPlugins)+len(parsed.Exporters) > 0 {
		return t, fmt.Errorf("%s configures something other than resource %s", file, t.Definition)
	}
	for _, e := range parsed.Services[0].Start {
		if e.Agent == nil {
			return t, fmt.Errorf("%s starts an entry that is not a resource agent", file)
		}
		readAgent(t, e.Agent)
	}
	if len(t.Addresses) == 0 {
		return t, fmt.Errorf("%s has no service address", file)
	}
	if err := checkLossless(t, parsed.Services[0]); err != nil {
		return t, fmt.Errorf("%s: %w", file, err)
	}
	return t, nil
}

func readAgent(t *model.Target, a *reactor.Agent) {
	switch a.Type {
	case "IPaddr2":
		t.Addresses = append(t.Addresses, a.Param("ip")+"/"+a.Param("cidr_netmask"))
	case "Filesystem":
		v := findOrAddVolume(t, strings.TrimPrefix(a.Instance, "fs_"))
		v.Device, v.FileSystem = a.Param("device"), a.Param("fstype")
		if v.Number != 0 {
			v.Path = path.Clean("/" + strings.TrimPrefix(a.Param("directory"), exportDir+t.Definition))
		}
	case "iSCSITarget":
		t.ID, t.Implementation, t.Allowed = a.Param("iqn"), a.Param("implementation"),
			strings.Fields(a.Param("allowed_initiators"))
		t.Username, t.Password = a.Param("incoming_username"), a.Param("incoming_password")
	case "iSCSILogicalUnit":
		v := findOrAddVolume(t, a.Param("lun"))
		v.Device, v.Identity, v.Product = a.Param("path"), a.Param("scsi_sn"), a.Param("product_id")
	case "nvmet-subsystem":
		t.ID, t.Allowed = a.Param("nqn"), strings.Fields(a.Param("allowed_initiators"))
	case "nvmet-namespace":
		v := findOrAddVolume(t, a.Param("namespace_id"))
		v.Device, v.Identity = a.Param("backing_path"), a.Param("uuid")
	case "exportfs":
		number, _, _ := strings.Cut(strings.TrimPrefix(a.Instance, "export_"), "_")
		findOrAddVolume(t, number).Identity = a.Param("fsid")
		if c := clientSpecToCIDR(a.Param("clientspec")); !slices.Contains(t.Allowed, c) {
			t.Allowed = append(t.Allowed, c)
		}
	case "ganesha-nfs":
		t.Implementation = Ganesha
		for c := range strings.SplitSeq(a.Param("clients"), ",") {
			t.Allowed = append(t.Allowed, clientSpecToCIDR(c))
		}
	}
}

// clientSpecToCIDR converts an NFS server's client specification to CIDR notation.
func clientSpecToCIDR(clients string) string {
	if strings.Contains(clients, ":") && !strings.Contains(clients, "/") {
		return clients + "/128"
	}
	return strings.NewReplacer("[", "", "]", "", "/0.0.0.0", "/0", "*", "0.0.0.0/0").Replace(clients)
}

// findOrAddVolume returns the target's volume with the given number, adding it if necessary. A string that is
// not a number, such as "cluster_private", refers to volume 0.
func findOrAddVolume(t *model.Target, number string) *model.TargetVolume {
	n, _ := strconv.Atoi(number)
	i := slices.IndexFunc(t.Volumes, func(v model.TargetVolume) bool { return v.Number == n })
	if i < 0 {
		i, t.Volumes = len(t.Volumes), append(t.Volumes, model.TargetVolume{Number: n, Ready: true})
	}
	return &t.Volumes[i]
}

// checkLossless verifies that the file that Holdfast would generate for a target is equivalent to the
// original file. Errors name parameters but not their values, which may be secrets.
func checkLossless(t *model.Target, original reactor.Service) error {
	var numbers []int
	for _, v := range t.Volumes {
		numbers = append(numbers, v.Number)
	}
	generated, err := snippet.Parse(original.Path,
		[]byte(FileContent(t, &model.Definition{Name: t.Definition}, numbers)))
	if err != nil {
		return err
	}
	regenerated := generated.Services[0]
	have, want := agentParameters(original), agentParameters(regenerated)
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(have)), slices.Sorted(maps.Keys(want))) {
		name, _, _ := strings.Cut(key, " ")
		// Holdfast may add these parameters to a file that does not have them.
		isAllowedAddition := have[key] == "" && slices.Contains([]string{"port_id", "addr_fam", "tickle_dir"}, name)
		if have[key] != want[key] && !isAllowedAddition {
			return fmt.Errorf("%s differs from the value that Holdfast would generate for this gateway target", key)
		}
	}
	// Compare the remaining settings. The start lists were compared above, and StopOnExit does not apply to targets.
	original.Start, regenerated.Start = nil, nil
	original.StopOnExit = regenerated.StopOnExit
	if !reflect.DeepEqual(original, regenerated) {
		return errors.New("it has promoter settings that Holdfast's gateway targets do not support")
	}
	return nil
}

func agentParameters(s reactor.Service) map[string]string {
	out := map[string]string{}
	for _, e := range s.Start {
		out["agent "+e.Agent.Instance] = e.Agent.Vendor + ":" + e.Agent.Type
		for _, p := range e.Agent.Params {
			out[p.Name+" of "+e.Agent.Instance] = p.Value
		}
	}
	return out
}
