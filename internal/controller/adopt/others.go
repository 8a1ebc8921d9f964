package adopt

import (
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// s3PathStyle is the bit of S3_REMOTES.flags for buckets in the path of an address.
const s3PathStyle = 1 << 1

// retry is the value of SCHEDULES.on_failure for repeating a backup that has failed.
const retry = 2

// unlimited stands for "keep all" and "retry until it succeeds".
const unlimited = -1

// connections takes over what is set for pairs of nodes, and of replicas.
func (c *conversion) connections() error {
	for _, r := range append(append([]connectionRow(nil), c.NodeConns...), c.ResourceConns...) {
		a, b := c.names.nodes[r.A], c.names.nodes[r.B]
		if r.Snapshot != "" || a == "" || b == "" {
			continue
		}
		if model.Key(a) > model.Key(b) {
			a, b = b, a
		}
		between := "the connection of " + quoted("node", a) + " and " + quoted("node", b)
		if r.Resource == "" {
			c.tx.PutNodeConn(&model.NodeConnection{A: a, B: b, Props: c.accepted(prop.NodeConnection, between, c.props["/NODE_CONNS/"+r.A+"/"+r.B])})
			continue
		}
		name := c.names.definitions[r.Resource]
		if name == "" {
			return contradiction("resource definition", r.Resource)
		}
		c.tx.PutResourceConn(&model.ResourceConnection{Definition: name, A: a, B: b,
			Props: c.accepted(prop.ResourceConnection, between+" for "+quoted("resource", name), c.props["/RSC_CONNS/"+r.A+"/"+r.B+"/"+r.Resource])})
	}
	return nil
}

// others takes over what has nothing to do with volumes.
func (c *conversion) others() error {
	for _, r := range c.KeyValueStores {
		c.tx.PutKeyValueStore(&model.KeyValueStore{Name: r.Name, Props: c.props["/KVS/"+r.Key]})
	}
	for _, r := range c.Files {
		c.tx.PutFile(&model.ExternalFile{Path: r.Path, UUID: r.UUID, Content: r.Content})
	}
	for _, r := range c.Schedules {
		c.tx.PutSchedule(&model.Schedule{Name: r.Name, UUID: r.UUID, FullCron: r.FullCron, IncCron: r.IncCron,
			KeepLocal: limit(r.KeepLocal), KeepRemote: limit(r.KeepRemote), RetryOnFail: r.OnFailure == retry, MaxRetries: limit(r.MaxRetries)})
	}
	c.remotes()
	c.tokens()
	return nil
}

func limit(n *int) *int {
	if n == nil || *n == unlimited {
		return nil
	}
	return n
}

// remotes keep their secrets as they are: the master key that wraps them comes along.
func (c *conversion) remotes() {
	now := c.tx.Now.UTC().Truncate(time.Second)
	for _, r := range c.S3 {
		c.tx.PutRemote(&model.Remote{Name: r.Name, UUID: r.UUID, Kind: model.RemoteS3, Endpoint: r.Endpoint, Bucket: r.Bucket, Region: r.Region,
			PathStyle: r.Flags&s3PathStyle != 0, AccessKey: r.AccessKey, SecretKey: r.SecretKey, Created: now})
	}
	for _, r := range c.Linstor {
		if strings.HasPrefix(r.Name, "local-remote-generated") {
			continue // LINSTOR's name for its own cluster
		}
		c.tx.PutRemote(&model.Remote{Name: r.Name, UUID: r.UUID, Kind: model.RemoteLinstor, Endpoint: r.URL, Cluster: r.Cluster, Passphrase: r.Passphrase, Created: now})
	}
	for _, r := range c.EBS {
		c.tx.PutRemote(&model.Remote{Name: r.Name, UUID: r.UUID, Kind: model.RemoteEBS, Endpoint: r.URL, Region: r.Region, Zone: r.Zone,
			AccessKey: r.AccessKey, SecretKey: r.SecretKey, Created: now})
	}
}
