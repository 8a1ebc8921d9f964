package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// maxListedNames limits how many objects of one kind are listed.
const maxListedNames = 20

// omissions collects the parts of a cluster that a file cannot express.
type omissions []string

// addOmitted records the objects of one kind as omitted. name returns "" for an object that need not be
// mentioned. If err is set, the list could not be read, for example because of missing permissions, and it is
// reported as unknown.
func addOmitted[T any](o *omissions, kind string, list []T, err error, name func(T) string) {
	if err != nil {
		*o = append(*o, kind+": unknown, because they cannot be listed")
		return
	}
	var names []string
	for _, entry := range list {
		if n := name(entry); n != "" {
			names = append(names, n)
		}
	}
	if len(names) > maxListedNames {
		names = append(names[:maxListedNames], fmt.Sprintf("and %d more", len(names)-maxListedNames))
	}
	if len(names) > 0 {
		*o = append(*o, kind+": "+strings.Join(names, ", "))
	}
}

func nameIf(condition bool, name string) string {
	if !condition {
		return ""
	}
	return name
}

// listOmissions returns one line for each kind of object that an export leaves out.
func listOmissions(ctx context.Context, api *client.Client, c Cluster) []string {
	o := &omissions{}
	addOmitted(o, "data, DRBD ports and minors, and the placement, properties and connections of the replicas of",
		c.Resources, nil, func(r Resource) string { return nameIf(!r.DefinitionsOnly, r.Name) })
	addOmitted(o, "keys of the S3 remotes (add access_key_env and secret_key_env)", c.S3Remotes, nil,
		func(r S3Remote) string { return r.Name })
	addOmitted(o, "encryption keys of the S3 remotes (add encryption_key_env)", c.S3Remotes, nil,
		func(r S3Remote) string { return nameIf(r.Encrypted, r.Name) })
	remotes, err := api.Remotes.List(ctx)
	addOmitted(o, "LINSTOR remotes", remotes.LinstorRemotes, err, func(r v1.LinstorRemote) string {
		return r.RemoteName
	})
	addOmitted(o, "EBS remotes", remotes.EbsRemotes, err, func(r v1.EbsRemote) string { return r.RemoteName })
	snapshots, err := api.Snapshots.View(ctx)
	addOmitted(o, "snapshots", snapshots, err, func(s v1.Snapshot) string { return s.ResourceName + "/" + s.Name })
	stores, err := api.KeyValues.List(ctx)
	addOmitted(o, "key-value stores", stores, err, func(s v1.KeyValueStore) string { return s.Name })
	files, err := api.Files.List(ctx)
	addOmitted(o, "external files", files, err, func(f v1.ExternalFile) string { return f.Path })
	for _, p := range []client.GatewayProtocol{client.GatewayISCSI, client.GatewayNFS, client.GatewayNVMe} {
		targets, err := api.Gateway.List(ctx, p)
		addOmitted(o, string(p)+" targets", targets, err, func(t v1.GatewayTarget) string {
			return t.IQN + t.NQN + t.Name
		})
	}
	receivers, err := api.Monitoring.Receivers(ctx)
	addOmitted(o, "notification receivers", receivers, err, func(r v1.NotificationReceiver) string { return r.Name })
	o.addNodeSettings(ctx, api)
	o.addSecrets(ctx, api)
	return *o
}

func (o *omissions) addNodeSettings(ctx context.Context, api *client.Client) {
	nodes, err := api.Nodes.List(ctx)
	addOmitted(o, "evacuation or eviction of the nodes", nodes, err, func(n v1.Node) string {
		return nameIf(slices.Contains(n.Flags, "EVACUATE") || slices.Contains(n.Flags, "EVICTED"), n.Name)
	})
	connections, err := api.Connections.Nodes(ctx)
	addOmitted(o, "node connections", connections, err, func(c v1.NodeConnection) string {
		return nameIf(len(c.Props) > 0, c.NodeA+"/"+c.NodeB)
	})
	pools, err := api.StoragePools.View(ctx, client.Query("storage_pools", defaultDisklessPool))
	addOmitted(o, "properties of "+defaultDisklessPool+" on", pools, err, func(p v1.StoragePool) string {
		return nameIf(p.StoragePoolName == defaultDisklessPool && len(p.Props) > 0, p.NodeName)
	})
	definitions, err := api.StoragePools.Definitions(ctx)
	addOmitted(o, "properties of the storage pool definitions", definitions, err,
		func(d v1.StoragePoolDefinition) string {
			return nameIf(len(d.Props) > 0, d.StoragePoolName)
		})
}

func (o *omissions) addSecrets(ctx context.Context, api *client.Client) {
	tokens, err := api.Controller.Tokens(ctx)
	addOmitted(o, "tokens", tokens.List, err, func(t v1.AuthToken) string {
		return nameIf(t.DeletedAt == "", fmt.Sprintf("%d (%s)", t.ID, t.Description))
	})
	*o = append(*o, "secret properties, such as shared-secret, if any are set: the API does not show them")
	status, err := api.Encryption.Status(ctx)
	addOmitted(o, "secrets", []v1.PassphraseStatus{status}, err, func(s v1.PassphraseStatus) string {
		return nameIf(!strings.EqualFold(s.Status, "unset"), "the master passphrase and the keys of volumes")
	})
}
