// Package apply holds the commands that keep a cluster as a file: 'apply' makes and changes
// what a file says, 'export' writes such a file.
//
// Invariant: nothing is ever deleted, shrunk or moved because a file does not mention it. What
// differs and stays is named.
package apply

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
)

// Cluster is a cluster as a document. The names of its fields are those of the REST API.
type Cluster struct {
	// Props are the controller's properties.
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
	// Type is SATELLITE where it is left out.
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
	// SharedSpace is the name that pools have in common that are the same storage.
	SharedSpace     string `json:"shared_space,omitempty"`
	ExternalLocking bool   `json:"external_locking,omitempty"`
}

// S3Remote is a bucket for backups. Its keys are never in a file: they are taken from two
// environment variables when the remote is made.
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
}

// Group is a resource group.
type Group struct {
	Name         string               `json:"name"`
	Description  string               `json:"description,omitempty"`
	SelectFilter *v1.AutoSelectFilter `json:"select_filter,omitempty"`
	Props        map[string]string    `json:"props,omitempty"`
	PeerSlots    *v1.FlexInt          `json:"peer_slots,omitempty"`
	// VolumeGroups has one for each volume that its resources are to have.
	VolumeGroups []VolumeGroup `json:"volume_groups,omitempty"`
}

// VolumeGroup is what the volumes of one number have in common.
type VolumeGroup struct {
	Slot
}

// Slot is what a volume and a volume group have in common.
type Slot struct {
	// Number may be left out of all entries of a list, which are then numbered in their order.
	Number *int32            `json:"volume_number,omitempty"`
	Flags  []string          `json:"flags,omitempty"`
	Props  map[string]string `json:"props,omitempty"`
}

// Resource is a resource definition. Where its replicas go is its group's matter.
type Resource struct {
	Name          string            `json:"name"`
	ExternalName  string            `json:"external_name,omitempty"`
	ResourceGroup string            `json:"resource_group,omitempty"`
	LayerStack    []string          `json:"layer_stack,omitempty"`
	PeerSlots     *v1.FlexInt       `json:"peer_slots,omitempty"`
	Props         map[string]string `json:"props,omitempty"`
	Volumes       []Volume          `json:"volumes,omitempty"`
	// DefinitionsOnly is set for a resource without replicas.
	DefinitionsOnly bool `json:"definitions_only,omitempty"`
}

// Volume is a volume definition.
type Volume struct {
	Slot
	Size Size `json:"size"`
}

// Size is a size in KiB, written as the command line takes it, such as 20G.
type Size int64

// UnmarshalJSON reads a text, or a number of GiB.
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

// MarshalJSON writes the size in the largest unit in which it is a whole number.
func (s Size) MarshalJSON() ([]byte, error) {
	n, unit := int64(s), 0
	for unit < 3 && n > 0 && n%1024 == 0 {
		n, unit = n/1024, unit+1
	}
	return json.Marshal(fmt.Sprintf("%d%s", n, []string{"KiB", "MiB", "GiB", "TiB"}[unit]))
}

// secondDocument matches content on both sides of a separator: the reader of YAML would pass over the rest.
var secondDocument = regexp.MustCompile(`(?ms)^ *[\w{"'].*^(---|\.\.\.)( +|\s.*^ *|\s)[\w{"']`)

// parse reads a document, and refuses fields that it does not know.
func parse(data []byte) (Cluster, error) {
	var c Cluster
	if secondDocument.Match(data) {
		return c, errors.New("the file has a second document after '---'; write all objects into one document")
	}
	if err := yaml.UnmarshalStrict(data, &c); err != nil {
		return c, fmt.Errorf("%w; 'export' shows how a file is written", err)
	}
	return c, c.check()
}

// check finds objects without a name, or with the name of another one.
func (c *Cluster) check() error {
	seen := map[string]bool{}
	var err error
	one := func(kind, name string) {
		switch key := kind + "\x00" + strings.ToUpper(name); {
		case err != nil:
		case name == "":
			err = fmt.Errorf("a %s has no name; give it one in its field 'name'", kind)
		case seen[key]:
			err = fmt.Errorf("the %s '%s' is there twice; keep one of them", kind, name)
		default:
			seen[key] = true
		}
	}
	for _, n := range c.Nodes {
		one("node", n.Name)
		for _, p := range n.StoragePools {
			one("storage pool of node '"+n.Name+"'", p.Name)
		}
	}
	for _, r := range c.S3Remotes {
		one("remote", r.Name)
	}
	for _, s := range c.Schedules {
		one("schedule", s.ScheduleName)
	}
	for _, g := range c.ResourceGroups {
		one("resource group", g.Name)
		err = cmp.Or(err, checkSlots("resource group '"+g.Name+"'", slotsOf(g.VolumeGroups), flagGross))
	}
	for _, r := range c.Resources {
		one("resource", r.Name)
		err = cmp.Or(err, checkSlots("resource '"+r.Name+"'", slotsOf(r.Volumes), flagGross, flagEncrypted))
	}
	return err
}
