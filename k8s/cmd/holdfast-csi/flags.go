package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"

	"github.com/holdfast-storage/holdfast/k8s/internal/connect"
)

// nfsNamespaceEnv is the environment variable that the operator sets if it runs NFS servers.
const nfsNamespaceEnv = "NFS_SERVICE_NAMESPACE"

type settings struct {
	endpoint, node, topologyPrefix     string
	registrationDir, kubeletSocket     string
	poolLabels, skipRWXBlockValidation bool
	enableRWX                          bool
	nfsNamespace                       string
	consistencyGroups                  bool
	snapshotClasses                    bool
	showVersion                        bool
	level                              slog.Level
	connect                            connect.Settings
	access                             accessFlag
}

func parseFlags(args []string, out *os.File) (settings, error) {
	host, _ := os.Hostname()
	s := settings{connect: connect.Settings{UserAgent: "holdfast-csi/" + version}}
	f := flag.NewFlagSet("holdfast-csi", flag.ContinueOnError)
	f.SetOutput(out)
	f.StringVar(&s.endpoint, "csi-endpoint", "unix:///csi/csi.sock", "socket on which the driver listens")
	f.StringVar(&s.node, "node", host, "name of this node in the storage cluster")
	f.StringVar(&s.connect.Controllers, "linstor-endpoint", "", "comma-separated list of controllers (LS_CONTROLLERS)")
	f.StringVar(&s.connect.TokenFile, "bearer-token", "", "file that contains the bearer token for the controller")
	f.Float64Var(&s.connect.RequestsPerSecond, "linstor-api-requests-per-second", 0,
		"maximum rate of requests to the controller; 0 means no limit")
	f.IntVar(&s.connect.Burst, "linstor-api-burst", 1, "number of requests that may exceed the rate limit in a burst")
	f.StringVar(&s.topologyPrefix, "property-namespace", "Aux",
		"key prefix of the storage node properties that form the Kubernetes topology")
	f.BoolVar(&s.poolLabels, "label-by-storage-pool", true, "add a topology key for every storage pool")
	f.Var(&s.access, "default-remote-access-policy",
		"which nodes without a replica may access a volume: true, false, or a list of rules")
	f.BoolVar(&s.skipRWXBlockValidation, "disable-rwx-block-validation", false,
		"allow any pods on two nodes to write to a raw block volume, not only the pods of one virtual machine")
	f.BoolVar(&s.enableRWX, "enable-rwx", os.Getenv(nfsNamespaceEnv) != "",
		"allow ReadWriteMany file systems; each is mounted and exported by an NFS server pod")
	f.StringVar(&s.nfsNamespace, "nfs-service-namespace", os.Getenv(nfsNamespaceEnv),
		"namespace of the NFS servers ("+nfsNamespaceEnv+")")
	f.StringVar(&s.registrationDir, "registration-dir", "",
		"directory in which the kubelet discovers plugins (/registration); if empty, "+
			"node-driver-registrar registers the driver")
	f.StringVar(&s.kubeletSocket, "kubelet-registration-path",
		"/var/lib/kubelet/plugins/linstor.csi.linbit.com/csi.sock",
		"path of the driver's socket as seen by the kubelet")
	f.BoolVar(&s.consistencyGroups, "enable-consistency-groups", false,
		"provision claims that have the same value of the label linstor.csi.linbit.com/consistency-group as volumes "+
			"of one resource")
	f.BoolVar(&s.snapshotClasses, "enable-volume-snapshot-classes", true,
		"create the backup remotes that volume snapshot classes describe, without waiting for their first snapshot")
	f.Func("log-level", "debug, info, warn or error", func(level string) error {
		aliases := map[string]string{"trace": "debug", "warning": "warn", "fatal": "error", "panic": "error"}
		return s.level.UnmarshalText([]byte(cmp.Or(aliases[level], level)))
	})
	f.BoolVar(&s.showVersion, "version", false, "print the version")
	for name, reason := range ignoredFlags() {
		f.Func(name, "ignored, accepted for compatibility with existing manifests: "+reason, func(string) error {
			return nil
		})
	}
	err := f.Parse(args)
	if err == nil && s.enableRWX && s.nfsNamespace == "" {
		err = errors.New("--enable-rwx requires --nfs-service-namespace, the namespace of the operator")
		fmt.Fprintln(out, err)
	}
	return s, err
}

// activeNFSNamespace returns the namespace of the NFS servers, or "" if they are disabled.
func (s settings) activeNFSNamespace() string {
	if !s.enableRWX {
		return ""
	}
	return s.nfsNamespace
}

// ignoredFlags returns the flags of existing manifests that have no effect, each with the reason.
func ignoredFlags() map[string]string {
	return map[string]string{
		"resync-after":                "this driver does not cache the controller's responses",
		"node-cache-timeout":          "this driver does not cache the controller's responses",
		"resource-cache-timeout":      "this driver does not cache the controller's responses",
		"nfs-reactor-config-map-name": "the operator runs the NFS servers",
	}
}
