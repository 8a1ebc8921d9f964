package v1

// ControllerPropsModify changes the controller properties, which apply to the entire cluster.
type ControllerPropsModify struct {
	OverrideProps    map[string]string `json:"override_props,omitempty"`
	DeleteProps      []string          `json:"delete_props,omitempty"`
	DeleteNamespaces []string          `json:"delete_namespaces,omitempty"`
}

// ControllerConfig is the effective configuration of the controller.
type ControllerConfig struct {
	Config *ControllerConfigConfig `json:"config,omitempty"`
	Debug  *ControllerConfigDebug  `json:"debug,omitempty"`
	Log    *ControllerConfigLog    `json:"log,omitempty"`
	DB     *ControllerConfigDb     `json:"db,omitempty"`
	HTTP   *ControllerConfigHttp   `json:"http,omitempty"`
	HTTPS  *ControllerConfigHttps  `json:"https,omitempty"`
	LDAP   *ControllerConfigLdap   `json:"ldap,omitempty"`
}

// ControllerConfigConfig is the location of the configuration files.
type ControllerConfigConfig struct {
	Dir string `json:"dir,omitempty"`
}

// ControllerConfigDebug holds the debug settings.
type ControllerConfigDebug struct {
	ConsoleEnabled bool `json:"console_enabled"`
}

// ControllerConfigLog holds the controller's logging settings.
type ControllerConfigLog struct {
	PrintStackTrace    *bool    `json:"print_stack_trace,omitempty"`
	Directory          string   `json:"directory,omitempty"`
	Level              LogLevel `json:"level,omitempty"`
	LevelGlobal        LogLevel `json:"level_global,omitempty"`
	LevelLinstor       LogLevel `json:"level_linstor,omitempty"`
	LevelLinstorGlobal LogLevel `json:"level_linstor_global,omitempty"`
	RestAccessLogPath  string   `json:"rest_access_log_path,omitempty"`
	RestAccessMode     string   `json:"rest_access_mode,omitempty"`
}

// ControllerConfigDb holds the controller's database settings.
type ControllerConfigDb struct {
	ConnectionURL        string                  `json:"connection_url,omitempty"`
	CaCertificate        string                  `json:"ca_certificate,omitempty"`
	ClientCertificate    string                  `json:"client_certificate,omitempty"`
	InMemory             string                  `json:"in_memory,omitempty"`
	VersionCheckDisabled bool                    `json:"version_check_disabled"`
	Etcd                 *ControllerConfigDbEtcd `json:"etcd,omitempty"`
	K8s                  *ControllerConfigDbK8s  `json:"k8s,omitempty"`
}

// ControllerConfigDbEtcd holds the settings of an etcd database.
type ControllerConfigDbEtcd struct {
	OperationsPerTransaction int32  `json:"operations_per_transaction,omitempty"`
	Prefix                   string `json:"prefix,omitempty"`
}

// ControllerConfigDbK8s holds the settings of a database in Kubernetes.
type ControllerConfigDbK8s struct {
	RequestRetries     int32 `json:"request_retries,omitempty"`
	MaxRollbackEntries int32 `json:"max_rollback_entries,omitempty"`
}

// ControllerConfigHttp holds the settings of the HTTP listener.
type ControllerConfigHttp struct {
	Enabled       bool   `json:"enabled"`
	ListenAddress string `json:"listen_address,omitempty"`
	Port          int32  `json:"port,omitempty"`
}

// ControllerConfigHttps holds the settings of the HTTPS listener.
type ControllerConfigHttps struct {
	Enabled       bool   `json:"enabled"`
	ListenAddress string `json:"listen_address,omitempty"`
	Port          int32  `json:"port,omitempty"`
}

// ControllerConfigLdap holds the settings for LDAP authentication.
type ControllerConfigLdap struct {
	Enabled             bool   `json:"enabled"`
	PublicAccessAllowed bool   `json:"public_access_allowed"`
	URI                 string `json:"uri"`
	Dn                  string `json:"dn"`
	SearchBase          string `json:"search_base,omitempty"`
	SearchFilter        string `json:"search_filter,omitempty"`
}

// ControllerVersion holds the versions of the controller and its API.
type ControllerVersion struct {
	// Version is, in a response, the LINSTOR version that the controller replaces, because clients enable features
	// by it. HoldfastVersion is the controller's own version; LINSTOR does not have this field.
	Version         string `json:"version,omitempty"`
	HoldfastVersion string `json:"holdfast_version,omitempty"`
	GitHash         string `json:"git_hash,omitempty"`
	BuildTime       string `json:"build_time,omitempty"`
	RestAPIVersion  string `json:"rest_api_version,omitempty"`
	// Cluster is the fingerprint of the cluster's certificate authority. It is not secret. A satellite that
	// has it configured as netcom.cluster cannot be claimed by any other cluster.
	Cluster string `json:"cluster,omitempty"`
}

// DatabaseBackupRequest names the database backup to create.
type DatabaseBackupRequest struct {
	BackupName string `json:"backup_name,omitempty"`
}
