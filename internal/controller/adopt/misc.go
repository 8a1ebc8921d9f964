package adopt

import (
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// s3PathStyle is the bit in S3_REMOTES.flags that selects path-style bucket addressing.
const s3PathStyle = 1 << 1

// The values of SCHEDULES.on_failure, which skip or retry a failed backup.
const (
	onFailureSkip  = 1
	onFailureRetry = 2
)

// unlimited means "keep all backups" or "retry until the backup succeeds".
const unlimited = -1

// convertConnections converts the settings of node connections and resource connections.
func (c *conversion) convertConnections() error {
	for _, r := range append(append([]connectionRow(nil), c.NodeConns...), c.ResourceConns...) {
		a, b := c.names.nodes[r.A], c.names.nodes[r.B]
		if r.Snapshot != "" || a == "" || b == "" {
			continue
		}
		if model.Key(a) > model.Key(b) {
			a, b = b, a
		}
		object := "the connection between " + describe("node", a) + " and " + describe("node", b)
		if r.Resource == "" {
			c.tx.PutNodeConn(&model.NodeConnection{
				A:     a,
				B:     b,
				Props: c.validProps(prop.NodeConnection, object, c.props["/NODE_CONNS/"+r.A+"/"+r.B]),
			})
			continue
		}
		name := c.names.definitions[r.Resource]
		if name == "" {
			return danglingReferenceError("resource definition", r.Resource)
		}
		c.tx.PutResourceConn(&model.ResourceConnection{
			Definition: name,
			A:          a,
			B:          b,
			Props: c.validProps(prop.ResourceConnection, object+" for "+describe("resource", name),
				c.props["/RSC_CONNS/"+r.A+"/"+r.B+"/"+r.Resource]),
		})
	}
	return nil
}

// convertMiscObjects converts the objects that are unrelated to volumes.
func (c *conversion) convertMiscObjects() error {
	for _, r := range c.KeyValueStores {
		c.tx.PutKeyValueStore(&model.KeyValueStore{Name: r.Name, Props: c.props["/KVS/"+r.Key]})
	}
	for _, r := range c.Files {
		suffixes, err := parseList[[]string](string(r.AltSuffixes))
		if err != nil {
			return err
		}
		if strings.Contains(strings.Join(suffixes, ""), "/") {
			return invalidDumpError("an alternative suffix of file '%s' contains '/'", r.Path)
		}
		c.tx.PutFile(&model.ExternalFile{Path: r.Path, UUID: r.UUID, Content: r.Content, AltSuffixes: suffixes})
	}
	for _, r := range c.Schedules {
		c.tx.PutSchedule(&model.Schedule{
			Name:        r.Name,
			UUID:        r.UUID,
			FullCron:    r.FullCron,
			IncCron:     r.IncCron,
			KeepLocal:   optionalLimit(r.KeepLocal),
			KeepRemote:  optionalLimit(r.KeepRemote),
			RetryOnFail: r.OnFailure == onFailureRetry,
			MaxRetries:  optionalLimit(r.MaxRetries),
		})
	}
	c.convertRemotes()
	c.convertTokens()
	return nil
}

func optionalLimit(n *int) *int {
	if n == nil || *n == unlimited {
		return nil
	}
	return n
}

// convertRemotes converts the remotes. Their secrets stay encrypted, because the master key is converted too.
func (c *conversion) convertRemotes() {
	now := c.tx.Now.UTC().Truncate(time.Second)
	for _, r := range c.S3 {
		c.tx.PutRemote(&model.Remote{
			Name:      r.Name,
			UUID:      r.UUID,
			Kind:      model.RemoteS3,
			Endpoint:  r.Endpoint,
			Bucket:    r.Bucket,
			Region:    r.Region,
			PathStyle: r.Flags&s3PathStyle != 0,
			AccessKey: r.AccessKey,
			SecretKey: r.SecretKey,
			Created:   now,
		})
	}
	for _, r := range c.Linstor {
		if strings.HasPrefix(r.Name, "local-remote-generated") {
			continue // the remote for LINSTOR's own cluster
		}
		c.tx.PutRemote(&model.Remote{
			Name:       r.Name,
			UUID:       r.UUID,
			Kind:       model.RemoteLinstor,
			Endpoint:   r.URL,
			Cluster:    r.Cluster,
			Passphrase: r.Passphrase,
			Created:    now,
		})
	}
	for _, r := range c.EBS {
		c.tx.PutRemote(&model.Remote{
			Name:      r.Name,
			UUID:      r.UUID,
			Kind:      model.RemoteEBS,
			Endpoint:  r.URL,
			Region:    r.Region,
			Zone:      r.Zone,
			AccessKey: r.AccessKey,
			SecretKey: r.SecretKey,
			Created:   now,
		})
	}
}
