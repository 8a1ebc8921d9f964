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

// nfsVariable is set by the operator where it runs NFS servers.
const nfsVariable = "NFS_SERVICE_NAMESPACE"

type settings struct {
	endpoint, node, namespace   string
	registration, kubeletSocket string
	poolLabels, sharedBlocks    bool
	shares                      bool
	nfsNamespace                string
	consistencyGroups           bool
	snapshotClasses             bool
	showVersion                 bool
	level                       slog.Level
	connect                     connect.Settings
	access                      accessFlag
}

func parse(args []string, out *os.File) (settings, error) {
	host, _ := os.Hostname()
	s := settings{connect: connect.Settings{Agent: "holdfast-csi/" + version}}
	f := flag.NewFlagSet("holdfast-csi", flag.ContinueOnError)
	f.SetOutput(out)
	f.StringVar(&s.endpoint, "csi-endpoint", "unix:///csi/csi.sock", "socket on which the driver is called")
	f.StringVar(&s.node, "node", host, "name of this node in the storage cluster")
	f.StringVar(&s.connect.Controllers, "linstor-endpoint", "", "controllers, separated by commas (LS_CONTROLLERS)")
	f.StringVar(&s.connect.Token, "bearer-token", "", "file with the token for the controller")
	f.Float64Var(&s.connect.PerSecond, "linstor-api-requests-per-second", 0, "at most so many calls to the controller a second; 0 for no limit")
	f.IntVar(&s.connect.Burst, "linstor-api-burst", 1, "calls that may come at once in spite of the limit")
	f.StringVar(&s.namespace, "property-namespace", "Aux", "node properties below it are topology keys")
	f.BoolVar(&s.poolLabels, "label-by-storage-pool", true, "add a topology key for every storage pool")
	f.Var(&s.access, "default-remote-access-policy", "who may use a volume without a replica: true, false, or rules")
	f.BoolVar(&s.sharedBlocks, "disable-rwx-block-validation", false, "let any pods on two nodes write to a raw volume, not only those of one virtual machine")
	f.BoolVar(&s.shares, "enable-rwx", os.Getenv(nfsVariable) != "", "allow file systems that several nodes use at once: an NFS server in a pod has each of them mounted")
	f.StringVar(&s.nfsNamespace, "nfs-service-namespace", os.Getenv(nfsVariable), "namespace of the NFS servers ("+nfsVariable+")")
	f.StringVar(&s.registration, "registration-dir", "", "folder where the kubelet looks for drivers (/registration); empty leaves it to node-driver-registrar")
	f.StringVar(&s.kubeletSocket, "kubelet-registration-path", "/var/lib/kubelet/plugins/linstor.csi.linbit.com/csi.sock", "the driver's socket as the kubelet sees it")
	f.BoolVar(&s.consistencyGroups, "enable-consistency-groups", false, "make claims with the same label linstor.csi.linbit.com/consistency-group volumes of one resource")
	f.BoolVar(&s.snapshotClasses, "enable-volume-snapshot-classes", true, "make the remotes of volume snapshot classes before their first snapshot")
	f.Func("log-level", "debug, info, warn or error", func(level string) error {
		aliases := map[string]string{"trace": "debug", "warning": "warn", "fatal": "error", "panic": "error"}
		return s.level.UnmarshalText([]byte(cmp.Or(aliases[level], level)))
	})
	f.BoolVar(&s.showVersion, "version", false, "print the version")
	for name, why := range elsewhere() {
		f.Func(name, "accepted for existing manifests: "+why, func(string) error { return nil })
	}
	err := f.Parse(args)
	if err == nil && s.shares && s.nfsNamespace == "" {
		err = errors.New("--enable-rwx needs --nfs-service-namespace, the namespace of the operator")
		fmt.Fprintln(out, err)
	}
	return s, err
}

// served is the namespace of the NFS servers; empty if there are none.
func (s settings) served() string {
	if !s.shares {
		return ""
	}
	return s.nfsNamespace
}

// elsewhere are flags of existing manifests that have no effect here.
func elsewhere() map[string]string {
	return map[string]string{
		"resync-after":                "nothing is cached",
		"node-cache-timeout":          "nothing is cached",
		"resource-cache-timeout":      "nothing is cached",
		"nfs-reactor-config-map-name": "the operator runs the NFS servers",
	}
}
