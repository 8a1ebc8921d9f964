// Package apply implements declarative cluster configuration. The apply command creates and changes objects
// to match a file, and the export command writes such a file.
//
// Invariant: nothing is deleted, shrunk or moved because a file does not mention it. Differences that are
// left unchanged are reported.
package apply

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"sigs.k8s.io/yaml"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
)

// Cluster is the document that describes a cluster. Its field names match the REST API.
type Cluster struct {
	// Props holds the controller's properties.
	Props          map[string]string `json:"props,omitempty"`
	Nodes          []Node            `json:"nodes,omitempty"`
	S3Remotes      []S3Remote        `json:"s3_remotes,omitempty"`
	Schedules      []v1.Schedule     `json:"schedules,omitempty"`
	ResourceGroups []Group           `json:"resource_groups,omitempty"`
	Resources      []Resource        `json:"resources,omitempty"`
}

// Node is a node with its storage pools.
type Node struct {
	Name string `json:"name"`
	// Type defaults to SATELLITE.
	Type          string            `json:"type,omitempty"`
	NetInterfaces []v1.NetInterface `json:"net_interfaces,omitempty"`
	Props         map[string]string `json:"props,omitempty"`
	StoragePools  []Pool            `json:"storage_pools,omitempty"`
}

// Pool is a storage pool of a node.
type Pool struct {
	Name         string            `json:"name"`
	ProviderKind v1.ProviderKind   `json:"provider_kind"`
	Props        map[string]string `json:"props,omitempty"`
	// SharedSpace is the common name of pools that refer to the same storage.
	SharedSpace     string `json:"shared_space,omitempty"`
	ExternalLocking bool   `json:"external_locking,omitempty"`
}

// S3Remote is a bucket for backups. Its keys never appear in a file; they are read from two environment
// variables when the remote is created.
type S3Remote struct {
	Name          string `json:"name"`
	Endpoint      string `json:"endpoint"`
	Bucket        string `json:"bucket"`
	Region        string `json:"region,omitempty"`
	UsePathStyle  bool   `json:"use_path_style,omitempty"`
	CACertificate string `json:"ca_certificate,omitempty"`
	MaxRateKiB    int32  `json:"max_rate_kib,omitempty"`
	MaxConcurrent int32  `json:"max_concurrent,omitempty"`
	AccessKeyEnv  string `json:"access_key_env,omitempty"`
	SecretKeyEnv  string `json:"secret_key_env,omitempty"`
	// Encrypted requires that the variable EncryptionKeyEnv holds the key when encryption is enabled.
	Encrypted        bool   `json:"encrypted,omitempty"`
	EncryptionKeyEnv string `json:"encryption_key_env,omitempty"`
	// Options that are omitted stay unchanged.
	v1.S3Options
}

// Group is a resource group.
type Group struct {
	Name         string               `json:"name"`
	Description  string               `json:"description,omitempty"`
	SelectFilter *v1.AutoSelectFilter `json:"select_filter,omitempty"`
	Props        map[string]string    `json:"props,omitempty"`
	PeerSlots    *v1.FlexInt          `json:"peer_slots,omitempty"`
	// VolumeGroups has one entry for each volume that the group's resources should have.
	VolumeGroups []VolumeGroup `json:"volume_groups,omitempty"`
}

// VolumeGroup is the template for the volumes with one volume number.
type VolumeGroup struct {
	VolumeSettings
}

// VolumeSettings holds the fields that volumes and volume groups share.
type VolumeSettings struct {
	// Number may be omitted from all entries of a list, which are then numbered in order.
	Number *int32            `json:"volume_number,omitempty"`
	Flags  []string          `json:"flags,omitempty"`
	Props  map[string]string `json:"props,omitempty"`
}

// Resource is a resource definition. Its group determines the placement of its replicas.
type Resource struct {
	Name          string            `json:"name"`
	ExternalName  string            `json:"external_name,omitempty"`
	ResourceGroup string            `json:"resource_group,omitempty"`
	LayerStack    []string          `json:"layer_stack,omitempty"`
	PeerSlots     *v1.FlexInt       `json:"peer_slots,omitempty"`
	ReplicaCount  int32             `json:"replica_count,omitempty"`
	Props         map[string]string `json:"props,omitempty"`
	Volumes       []Volume          `json:"volumes,omitempty"`
	// DefinitionsOnly is set for a resource without replicas.
	DefinitionsOnly bool `json:"definitions_only,omitempty"`
}

// Volume is a volume definition.
type Volume struct {
	VolumeSettings
	Size Size `json:"size"`
}

// Size is a size in KiB. It is written in the command-line format, such as 20G.
type Size int64

// UnmarshalJSON accepts a string with a unit, or a number of GiB.
func (s *Size) UnmarshalJSON(data []byte) error {
	var text string
	if json.Unmarshal(data, &text) != nil {
		text = string(data)
	}
	kib, err := cli.ParseSize(text, "GiB")
	if err != nil {
		return err
	}
	*s = Size(kib)
	return nil
}

// MarshalJSON writes the size in the largest unit in which it is an integer.
func (s Size) MarshalJSON() ([]byte, error) {
	n, unit := int64(s), 0
	for unit < 3 && n > 0 && n%1024 == 0 {
		n, unit = n/1024, unit+1
	}
	return json.Marshal(fmt.Sprintf("%d%s", n, []string{"KiB", "MiB", "GiB", "TiB"}[unit]))
}

// secondDocument matches a file that has content both before and after a YAML document separator. The YAML
// parser would silently ignore the second document.
var secondDocument = regexp.MustCompile(`(?ms)^ *[\w{"'].*^(---|\.\.\.)( +|\s.*^ *|\s)[\w{"']`)

// Parse parses a document and rejects unknown fields.
func Parse(data []byte) (Cluster, error) {
	var c Cluster
	if secondDocument.Match(data) {
		return c, errors.New("the file has a second document after '---'; write all objects into one document")
	}
	if err := yaml.UnmarshalStrict(data, &c); err != nil {
		return c, fmt.Errorf("%w; run 'export' to see the file format", err)
	}
	return c, c.check()
}

// check rejects missing and duplicate names, and invalid volume numbers and flags.
func (c *Cluster) check() error {
	seen := map[string]bool{}
	var err error
	checkName := func(kind, name string) {
		switch key := kind + "\x00" + strings.ToUpper(name); {
		case err != nil: // the first error stands
		case name == "":
			err = fmt.Errorf("a %s has no name; set its 'name' field", kind)
		case seen[key]:
			err = fmt.Errorf("the %s '%s' is listed twice; remove one entry", kind, name)
		default:
			seen[key] = true
		}
	}
	for _, n := range c.Nodes {
		checkName("node", n.Name)
		for _, p := range n.StoragePools {
			checkName("storage pool of node '"+n.Name+"'", p.Name)
		}
	}
	for _, r := range c.S3Remotes {
		checkName("remote", r.Name)
	}
	for _, s := range c.Schedules {
		checkName("schedule", s.ScheduleName)
	}
	for _, g := range c.ResourceGroups {
		checkName("resource group", g.Name)
		err = cmp.Or(err, checkVolumes("resource group '"+g.Name+"'", volumeSettingsOf(g.VolumeGroups), flagGross))
	}
	for _, r := range c.Resources {
		checkName("resource", r.Name)
		err = cmp.Or(err, checkVolumes("resource '"+r.Name+"'", volumeSettingsOf(r.Volumes), flagGross, flagEncrypted))
	}
	return err
}
