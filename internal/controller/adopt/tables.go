package adopt

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
)

// tables holds the rows of the tables that Convert reads. The "table" tag of a field is the table name.
// Tables with a "since" tag were added in that LINSTOR version and may be missing.
type tables struct {
	Nodes             []nodeRow         `table:"NODES"`
	Interfaces        []interfaceRow    `table:"NODE_NET_INTERFACES"`
	PoolDefinitions   []poolDefRow      `table:"STOR_POOL_DEFINITIONS"`
	Pools             []poolRow         `table:"NODE_STOR_POOL"`
	Groups            []groupRow        `table:"RESOURCE_GROUPS"`
	VolumeGroups      []volumeGroupRow  `table:"VOLUME_GROUPS"`
	Definitions       []definitionRow   `table:"RESOURCE_DEFINITIONS"`
	VolumeDefinitions []volumeDefRow    `table:"VOLUME_DEFINITIONS"`
	Resources         []resourceRow     `table:"RESOURCES"`
	Volumes           []volumeRow       `table:"VOLUMES"`
	Layers            []layerRow        `table:"LAYER_RESOURCE_IDS"`
	DRBDDefinitions   []drbdDefRow      `table:"LAYER_DRBD_RESOURCE_DEFINITIONS"`
	DRBDVolumeDefs    []drbdVolumeRow   `table:"LAYER_DRBD_VOLUME_DEFINITIONS"`
	DRBDResources     []drbdRow         `table:"LAYER_DRBD_RESOURCES"`
	StorageVolumes    []storageRow      `table:"LAYER_STORAGE_VOLUMES"`
	LUKSVolumes       []luksRow         `table:"LAYER_LUKS_VOLUMES"`
	NodeConns         []connectionRow   `table:"NODE_CONNECTIONS"`
	ResourceConns     []connectionRow   `table:"RESOURCE_CONNECTIONS"`
	Props             []propRow         `table:"PROPS_CONTAINERS"`
	KeyValueStores    []keyValueRow     `table:"KEY_VALUE_STORE"`
	S3                []s3Row           `table:"S3_REMOTES" since:"1.12"`
	Linstor           []linstorRow      `table:"LINSTOR_REMOTES" since:"1.12"`
	EBS               []ebsRow          `table:"EBS_REMOTES" since:"1.20"`
	Schedules         []scheduleRow     `table:"SCHEDULES" since:"1.17"`
	Files             []externalFileRow `table:"FILES" since:"1.13"`
	Tokens            []tokenRow        `table:"AUTH_TOKENS" since:"1.34"`
}

type nodeRow struct {
	UUID  string `json:"uuid"`
	Key   string `json:"node_name"`
	Name  string `json:"node_dsp_name"`
	Flags int64  `json:"node_flags"`
	Type  int    `json:"node_type"`
}

type interfaceRow struct {
	UUID       string `json:"uuid"`
	Node       string `json:"node_name"`
	Name       string `json:"node_net_dsp_name"`
	Address    string `json:"inet_address"`
	Port       int    `json:"stlt_conn_port"`
	Encryption string `json:"stlt_conn_encr_type"`
}

type poolDefRow struct {
	UUID string `json:"uuid"`
	Key  string `json:"pool_name"`
	Name string `json:"pool_dsp_name"`
}

type poolRow struct {
	UUID   string `json:"uuid"`
	Node   string `json:"node_name"`
	Pool   string `json:"pool_name"`
	Driver string `json:"driver_name"`
	// SpaceKey names the free space that shared pools have in common. For other pools it is NODE;POOL.
	SpaceKey        string `json:"free_space_mgr_name"`
	Space           string `json:"free_space_mgr_dsp_name"`
	ExternalLocking bool   `json:"external_locking"`
}

// groupRow is a resource group. Its lists are stored as JSON in text columns.
type groupRow struct {
	UUID                string `json:"uuid"`
	Key                 string `json:"resource_group_name"`
	Name                string `json:"resource_group_dsp_name"`
	Description         string `json:"description"`
	Layers              string `json:"layer_stack"`
	PlaceCount          *int64 `json:"replica_count"`
	Nodes               string `json:"node_name_list"`
	Pools               string `json:"pool_name"`
	DisklessPools       string `json:"pool_name_diskless"`
	NotWithRegex        string `json:"do_not_place_with_rsc_regex"`
	NotWith             string `json:"do_not_place_with_rsc_list"`
	OnSame              string `json:"replicas_on_same"`
	OnDifferent         string `json:"replicas_on_different"`
	XOnDifferent        string `json:"x_replicas_on_different"`
	Providers           string `json:"allowed_provider_list"`
	DisklessOnRemaining *bool  `json:"diskless_on_remaining"`
	PeerSlots           int    `json:"peer_slots"`
}

type volumeGroupRow struct {
	UUID   string `json:"uuid"`
	Group  string `json:"resource_group_name"`
	Number int    `json:"vlm_nr"`
	Flags  int64  `json:"flags"`
}

// definitionRow is a resource definition or, if Snapshot is set, a snapshot definition.
type definitionRow struct {
	UUID         string `json:"uuid"`
	Key          string `json:"resource_name"`
	Name         string `json:"resource_dsp_name"`
	Snapshot     string `json:"snapshot_name"`
	SnapshotName string `json:"snapshot_dsp_name"`
	Flags        int64  `json:"resource_flags"`
	Layers       string `json:"layer_stack"`
	// ExternalName is base64-encoded in the dump.
	ExternalName []byte `json:"resource_external_name"`
	Group        string `json:"resource_group_name"`
}

type volumeDefRow struct {
	UUID     string `json:"uuid"`
	Resource string `json:"resource_name"`
	Snapshot string `json:"snapshot_name"`
	Number   int    `json:"vlm_nr"`
	SizeKiB  int64  `json:"vlm_size"`
	Flags    int64  `json:"vlm_flags"`
}

type resourceRow struct {
	UUID     string `json:"uuid"`
	Node     string `json:"node_name"`
	Resource string `json:"resource_name"`
	Snapshot string `json:"snapshot_name"`
	Flags    int64  `json:"resource_flags"`
	Created  int64  `json:"create_timestamp"`
}

type volumeRow struct {
	UUID     string `json:"uuid"`
	Node     string `json:"node_name"`
	Resource string `json:"resource_name"`
	Snapshot string `json:"snapshot_name"`
	Number   int    `json:"vlm_nr"`
}

type layerRow struct {
	ID       int64  `json:"layer_resource_id"`
	Node     string `json:"node_name"`
	Resource string `json:"resource_name"`
	Snapshot string `json:"snapshot_name"`
	Kind     string `json:"layer_resource_kind"`
	Suffix   string `json:"layer_resource_suffix"`
	Parent   *int64 `json:"layer_resource_parent_id"`
}

type drbdDefRow struct {
	Resource  string `json:"resource_name"`
	Suffix    string `json:"resource_name_suffix"`
	Snapshot  string `json:"snapshot_name"`
	PeerSlots int    `json:"peer_slots"`
	Port      int    `json:"tcp_port"`
	Transport string `json:"transport_type"`
	Secret    string `json:"secret"`
}

type drbdVolumeRow struct {
	Resource string `json:"resource_name"`
	Snapshot string `json:"snapshot_name"`
	Number   int    `json:"vlm_nr"`
	Minor    *int   `json:"vlm_minor_nr"`
}

type drbdRow struct {
	ID        int64  `json:"layer_resource_id"`
	PeerSlots int    `json:"peer_slots"`
	NodeID    int    `json:"node_id"`
	Ports     string `json:"tcp_port_list"`
	Flags     int64  `json:"flags"`
}

type storageRow struct {
	ID     int64  `json:"layer_resource_id"`
	Number int    `json:"vlm_nr"`
	Pool   string `json:"stor_pool_name"`
}

type luksRow struct {
	ID     int64  `json:"layer_resource_id"`
	Number int    `json:"vlm_nr"`
	Key    string `json:"encrypted_password"`
}

type connectionRow struct {
	A        string `json:"node_name_src"`
	B        string `json:"node_name_dst"`
	Resource string `json:"resource_name"`
	Snapshot string `json:"snapshot_name"`
}

type propRow struct {
	Instance string `json:"props_instance"`
	Key      string `json:"prop_key"`
	Value    string `json:"prop_value"`
}

type keyValueRow struct {
	Key  string `json:"kvs_name"`
	Name string `json:"kvs_dsp_name"`
}

type s3Row struct {
	UUID      string `json:"uuid"`
	Name      string `json:"dsp_name"`
	Flags     int64  `json:"flags"`
	Endpoint  string `json:"endpoint"`
	Bucket    string `json:"bucket"`
	Region    string `json:"region"`
	AccessKey string `json:"access_key"`
	SecretKey string `json:"secret_key"`
}

type linstorRow struct {
	UUID       string `json:"uuid"`
	Name       string `json:"dsp_name"`
	URL        string `json:"url"`
	Passphrase string `json:"encrypted_passphrase"`
	Cluster    string `json:"cluster_id"`
}

type ebsRow struct {
	UUID      string `json:"uuid"`
	Name      string `json:"dsp_name"`
	URL       string `json:"url"`
	Region    string `json:"region"`
	Zone      string `json:"availability_zone"`
	AccessKey string `json:"access_key"`
	SecretKey string `json:"secret_key"`
}

type scheduleRow struct {
	UUID       string `json:"uuid"`
	Name       string `json:"dsp_name"`
	FullCron   string `json:"full_cron"`
	IncCron    string `json:"inc_cron"`
	KeepLocal  *int   `json:"keep_local"`
	KeepRemote *int   `json:"keep_remote"`
	OnFailure  int    `json:"on_failure"`
	MaxRetries *int   `json:"max_retries"`
}

type externalFileRow struct {
	UUID    string `json:"uuid"`
	Path    string `json:"path"`
	Content []byte `json:"content"`
	// AltSuffixes is a JSON list.
	AltSuffixes []byte `json:"alt_suffixes"`
}

// parseTables decodes the rows of the tables that Convert needs.
func parseTables(d *Dump) (*tables, error) {
	rows := map[string][]json.RawMessage{}
	for _, t := range d.Tables {
		rows[strings.ToUpper(t.Name)] = t.Data
	}
	out := &tables{}
	v := reflect.ValueOf(out).Elem()
	for i := range v.NumField() {
		tag := v.Type().Field(i).Tag
		name := tag.Get("table")
		if _, ok := rows[name]; !ok && tag.Get("since") == "" {
			return nil, invalidDumpError("it has no table %s", name)
		}
		list := reflect.MakeSlice(v.Field(i).Type(), len(rows[name]), len(rows[name]))
		for j, raw := range rows[name] {
			if err := json.Unmarshal(raw, list.Index(j).Addr().Interface()); err != nil {
				return nil, invalidDumpError("row %d of table %s cannot be read: %v", j, name, err)
			}
		}
		v.Field(i).Set(list)
	}
	return out, nil
}

// parseList decodes a list that is stored as JSON in a text column.
func parseList[T any](text string) (T, error) {
	var out T
	if text == "" {
		return out, nil
	}
	if err := json.Unmarshal([]byte(text), &out); err != nil {
		return out, invalidDumpError("'%s' is not a list: %v", text, fmt.Errorf("%w", err))
	}
	return out, nil
}
