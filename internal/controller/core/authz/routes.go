package authz

import (
	"net/url"
	"strings"
)

// accessLevel is the permission that an endpoint requires.
type accessLevel int

const (
	// administrator is the zero value, so it applies to any route that is missing from the table.
	administrator accessLevel = iota
	provisioner
	poolCreator
	// operator is for objects that belong to no resource group. It excludes operators that are limited to
	// resource groups.
	operator
	// tenant is for objects in resource groups. It also admits operators that are limited to the group of the
	// object.
	tenant
	// receiver is for incoming snapshots. It admits receivers, and operators that are not limited.
	receiver
	reader
	public
)

// role returns the lowest role that satisfies the access level.
func (n accessLevel) role() Role {
	switch n {
	case public:
		return NoRole
	case reader:
		return Reader
	case receiver:
		return Receiver
	case tenant, operator:
		return Operator
	case poolCreator:
		return PoolCreator
	case provisioner:
		return Provisioner
	}
	return Administrator
}

// routeTable lists the access level, the methods and the path of every endpoint.
const routeTable = `
public        GET                  /health
public        GET                  /v1/controller/version
public        POST                 /v1/internal/backups/requestPrevSnap
public        POST                 /v1/internal/backups/requestShip
public        POST                 /v1/internal/backups/requestReceive
public        POST                 /v1/internal/backups/requestReceiveDone
public        POST                 /v1/internal/backups/requestPrepareAbort

reader        GET                  /metrics
reader        GET                  /metrics/scrape-target
reader        GET                  /api/v2/status
reader        GET                  /api/v2/health
reader        GET                  /api/v2/events
reader        GET                  /api/v2/iscsi
reader        GET                  /api/v2/iscsi/{target}
reader        GET                  /api/v2/iscsi/{target}/{volume}
reader        GET                  /api/v2/nfs
reader        GET                  /api/v2/nfs/{target}
reader        GET                  /api/v2/nfs/{target}/{volume}
reader        GET                  /api/v2/nvme-of
reader        GET                  /api/v2/nvme-of/{target}
reader        GET                  /api/v2/nvme-of/{target}/{volume}
reader        GET                  /v1/controller/config
reader        GET                  /v1/controller/properties
reader        GET                  /v1/controller/properties/info
reader        GET                  /v1/controller/properties/info/all
reader        GET                  /v1/doctor
reader        GET                  /v1/encryption/passphrase
reader        GET                  /v1/error-reports
reader        GET                  /v1/error-reports/{reportid}
reader        GET                  /v1/events/drbd/promotion
reader        GET                  /v1/events/nodes
reader        GET                  /v1/explain/failure
reader        GET                  /v1/explain/nodes/{node}
reader        GET                  /v1/explain/resources/{resource}
reader        GET                  /v1/files
reader        GET                  /v1/files/{file}/check/{node}
reader        GET                  /v1/files/{file}/status/{node}
reader        GET                  /v1/journal
reader        GET                  /v1/node-connections
reader        GET                  /v1/nodes
reader        GET                  /v1/nodes/properties/info
reader        GET                  /v1/nodes/{node}
reader        GET                  /v1/nodes/{node}/config
reader        GET                  /v1/nodes/{node}/net-interfaces
reader        GET                  /v1/nodes/{node}/net-interfaces/{netinterface}
reader        GET                  /v1/nodes/{node}/storage-pools
reader        GET                  /v1/nodes/{node}/storage-pools/properties/info
reader        GET                  /v1/nodes/{node}/storage-pools/{storagepool}
reader        GET                  /v1/openapi.json
reader        GET                  /v1/operations
reader        GET                  /v1/operations/{operation}
reader        GET                  /v1/physical-storage
reader        GET                  /v1/physical-storage/{node}
reader        POST                 /v1/queries/resource-groups/query-all-size-info
reader        OPTIONS              /v1/query-max-volume-size
reader        GET                  /v1/remotes
reader        GET                  /v1/remotes/ebs
reader        GET                  /v1/remotes/linstor
reader        GET                  /v1/remotes/s3
reader        GET                  /v1/remotes/{remote}/backups
reader        POST                 /v1/remotes/{remote}/backups/info
reader        POST                 /v1/remotes/{remote}/backups/retention
reader        GET                  /v1/resource-definitions
reader        GET                  /v1/resource-definitions/properties/info
reader        GET                  /v1/resource-definitions/{resource}
reader        GET                  /v1/resource-definitions/{resource}/clone/{clone}
reader        GET                  /v1/resource-definitions/{resource}/doctor
reader        GET                  /v1/resource-definitions/{resource}/drbd-proxy/properties/info
reader        GET                  /v1/resource-definitions/{resource}/resource-connections
reader        GET                  /v1/resource-definitions/{resource}/resource-connections/properties/info
reader        GET                  /v1/resource-definitions/{resource}/resource-connections/{node_a}/{node_b}
reader        GET                  /v1/resource-definitions/{resource}/resources
reader        GET                  /v1/resource-definitions/{resource}/resources/properties/info
reader        GET                  /v1/resource-definitions/{resource}/resources/{node}
reader        GET                  /v1/resource-definitions/{resource}/resources/{node}/volumes
reader        GET                  /v1/resource-definitions/{resource}/resources/{node}/volumes/properties/info
reader        GET                  /v1/resource-definitions/{resource}/resources/{node}/volumes/{volume_number}
reader        GET                  /v1/resource-definitions/{resource}/scrub
reader        GET                  /v1/resource-definitions/{resource}/snapshots
reader        GET                  /v1/resource-definitions/{resource}/snapshots/{snapshot}
reader        GET                  /v1/resource-definitions/{resource}/snapshots/{snapshot}/extents/{volume}
reader        GET                  /v1/resource-definitions/{resource}/sync-status
reader        GET                  /v1/resource-definitions/{resource}/volume-definitions
reader        GET                  /v1/resource-definitions/{resource}/volume-definitions/properties/info
reader        GET                  /v1/resource-definitions/{resource}/volume-definitions/{volume_number}
reader        GET                  /v1/resource-groups
reader        GET                  /v1/resource-groups/properties/info
reader        GET                  /v1/resource-groups/{resource_group}
reader        GET                  /v1/resource-groups/{resource_group}/query-max-volume-size
reader        POST                 /v1/resource-groups/{resource_group}/query-size-info
reader        GET                  /v1/resource-groups/{resource_group}/volume-groups
reader        GET                  /v1/resource-groups/{resource_group}/volume-groups/properties/info
reader        GET                  /v1/resource-groups/{resource_group}/volume-groups/{volume_number}
reader        GET                  /v1/notifications/receivers
reader        GET                  /v1/notifications/silences
reader        GET                  /v1/schedules
reader        GET                  /v1/view/events
reader        GET                  /v1/view/io
reader        GET                  /v1/view/io/history
reader        GET                  /v1/space-report
reader        GET                  /v1/status
reader        GET                  /v1/stats/error-reports
reader        GET                  /v1/stats/nodes
reader        GET                  /v1/stats/resource-definitions
reader        GET                  /v1/stats/resource-groups
reader        GET                  /v1/stats/resources
reader        GET                  /v1/stats/storage-pools
reader        GET                  /v1/storage-pool-definitions
reader        GET                  /v1/storage-pool-definitions/properties/info
reader        GET                  /v1/storage-pool-definitions/{storagepool}
reader        GET                  /v1/view/backup/queue
reader        GET                  /v1/trash
reader        GET                  /v1/view/orphans
reader        GET                  /v1/view/resources
reader        GET                  /v1/view/schedules-by-resource
reader        GET                  /v1/view/schedules-by-resource/{resource}
reader        GET                  /v1/view/scrubs
reader        GET                  /v1/view/snapshots
reader        GET                  /v1/view/storage-pools

tenant        POST                 /v1/actions/snapshot/multi
tenant        POST                 /v1/resource-definitions
tenant        PUT,DELETE           /v1/resource-definitions/{resource}
tenant        POST                 /v1/resource-definitions/{resource}/autoplace
tenant        POST                 /v1/resource-definitions/{resource}/clone
tenant        PUT                  /v1/resource-definitions/{resource}/doctor
tenant        PUT                  /v1/resource-definitions/{resource}/resource-connections/{node_a}/{node_b}
tenant        POST,DELETE          /v1/resource-definitions/{resource}/resources
tenant        POST,PUT,DELETE      /v1/resource-definitions/{resource}/resources/{node}
tenant        POST                 /v1/resource-definitions/{resource}/resources/{node}/activate
tenant        POST                 /v1/resource-definitions/{resource}/resources/{node}/deactivate
tenant        POST                 /v1/resource-definitions/{resource}/resources/{node}/make-available
tenant        POST                 /v1/resource-definitions/{resource}/resources/{node}/unmake-available
tenant        PUT                  /v1/resource-definitions/{resource}/resources/{node}/migrate-disk/{from}
tenant        PUT                  /v1/resource-definitions/{resource}/resources/{node}/migrate-disk/{from}/{pool}
tenant        PUT                  /v1/resource-definitions/{resource}/resources/{node}/toggle-disk
tenant        PUT                  /v1/resource-definitions/{resource}/resources/{node}/toggle-disk/diskful
tenant        PUT                  /v1/resource-definitions/{resource}/resources/{node}/toggle-disk/diskful/{pool}
tenant        PUT                  /v1/resource-definitions/{resource}/resources/{node}/toggle-disk/diskless
tenant        PUT                  /v1/resource-definitions/{resource}/resources/{node}/toggle-disk/diskless/{pool}
tenant        PUT                  /v1/resource-definitions/{resource}/resources/{node}/volumes/{volume_number}
tenant        POST                 /v1/resource-definitions/{resource}/snapshot-restore-resource/{snapshot}
tenant        POST                 /v1/resource-definitions/{resource}/snapshot-restore-volume-definition/{snapshot}
tenant        POST                 /v1/resource-definitions/{resource}/snapshot-rollback/{snapshot}
tenant        POST                 /v1/resource-definitions/{resource}/snapshots
tenant        PUT,DELETE           /v1/resource-definitions/{resource}/snapshots/{snapshot}
tenant        POST                 /v1/resource-definitions/{resource}/volume-definitions
tenant        PUT,DELETE           /v1/resource-definitions/{resource}/volume-definitions/{volume_number}
tenant        PUT                  /v1/resource-definitions/{resource}/volume-definitions/{volume_number}/encryption-passphrase
tenant        POST                 /v1/resource-groups/{resource_group}/adjust
tenant        POST                 /v1/resource-groups/{resource_group}/spawn

operator      POST                 /api/v2/iscsi
operator      PUT,DELETE           /api/v2/iscsi/{target}
operator      POST                 /api/v2/iscsi/{target}/start
operator      POST                 /api/v2/iscsi/{target}/stop
operator      POST                 /api/v2/iscsi/{target}/upgrade
operator      POST                 /api/v2/iscsi/{target}/revert
operator      PUT,DELETE           /api/v2/iscsi/{target}/{volume}
operator      POST                 /api/v2/nfs
operator      PUT,DELETE           /api/v2/nfs/{target}
operator      POST                 /api/v2/nfs/{target}/start
operator      POST                 /api/v2/nfs/{target}/stop
operator      POST                 /api/v2/nfs/{target}/upgrade
operator      POST                 /api/v2/nfs/{target}/revert
operator      PUT,DELETE           /api/v2/nfs/{target}/{volume}
operator      POST                 /api/v2/nvme-of
operator      PUT,DELETE           /api/v2/nvme-of/{target}
operator      POST                 /api/v2/nvme-of/{target}/start
operator      POST                 /api/v2/nvme-of/{target}/stop
operator      POST                 /api/v2/nvme-of/{target}/upgrade
operator      POST                 /api/v2/nvme-of/{target}/revert
operator      PUT,DELETE           /api/v2/nvme-of/{target}/{volume}
operator      GET                  /v1/key-value-store
operator      GET,PUT,DELETE       /v1/key-value-store/{instance}
operator      POST                 /v1/operations/{operation}/acknowledge
operator      POST                 /v1/operations/{operation}/cancel
operator      POST                 /v1/remotes/{remote}/backups
operator      POST                 /v1/remotes/{remote}/backups/abort
operator      POST                 /v1/remotes/{remote}/backups/restore
operator      POST                 /v1/remotes/{remote}/backups/verify
operator      POST                 /v1/remotes/{remote}/backups/restore-all
operator      POST                 /v1/remotes/{remote}/backups/ship
operator      POST,DELETE          /v1/resource-definitions/{resource}/scrub
operator      POST                 /v1/resource-definitions/{resource}/move
operator      POST                 /v1/resource-definitions/{resource}/resources/{node}/move
operator      POST                 /v1/resource-groups/adjustall
operator      POST                 /v1/actions/rebalance
operator      DELETE               /v1/trash/{entry}
operator      POST                 /v1/trash/{entry}/restore

receiver      POST                 /v1/internal/backups/receive
receiver      GET,DELETE           /v1/internal/backups/receive/{id}

pool-creator  POST                 /v1/nodes/{node}/storage-pools

provisioner   POST                 /v1/remotes/linstor
provisioner   POST                 /v1/remotes/s3
provisioner   PUT                  /v1/remotes/s3/{remote}
provisioner   DELETE               /v1/remotes/{remote}/backups
provisioner   POST                 /v1/resource-groups
provisioner   PUT,DELETE           /v1/resource-groups/{resource_group}

administrator POST                 /v1/controller/properties
administrator DELETE               /v1/controller/properties/{key...}
administrator PUT                  /v1/controller/config
administrator GET,PUT              /v1/controller/comparison
administrator POST                 /v1/controller/recovery
administrator POST                 /v1/nodes/{node}/storage-pools/{storagepool}/orphans/{resource}/import
administrator POST                 /v1/controller/rotate-ca
administrator POST                 /v1/controller/auth/initialize-token-auth
administrator GET,POST             /v1/controller/auth/token
administrator GET                  /v1/events/audit
administrator PUT,DELETE           /v1/controller/auth/token/{token}
administrator POST                 /v1/controller/backup/db
administrator POST                 /v1/controller/database/export
administrator POST,PUT,PATCH       /v1/encryption/passphrase
administrator PATCH                /v1/error-reports
administrator DELETE               /v1/error-reports/{reportid}
administrator GET,PUT,DELETE       /v1/files/{file}
administrator PUT                  /v1/node-connections/{node_a}/{node_b}
administrator POST                 /v1/nodes
administrator POST                 /v1/nodes/ebs
administrator POST                 /v1/nodes/exec/drbd-reactorctl/{verb}
administrator PUT,DELETE           /v1/nodes/{node}
administrator PUT                  /v1/nodes/{node}/adopt
administrator PUT                  /v1/nodes/{node}/config
administrator PUT                  /v1/nodes/{node}/evacuate
administrator PUT                  /v1/nodes/{node}/evict
administrator DELETE               /v1/nodes/{node}/lost
administrator POST                 /v1/nodes/{node}/maintenance/enter
administrator POST                 /v1/nodes/{node}/maintenance/exit
administrator POST                 /v1/nodes/{node}/net-interfaces
administrator PUT,DELETE           /v1/nodes/{node}/net-interfaces/{netinterface}
administrator POST                 /v1/nodes/{node}/storage-pools/{storagepool}/drain
administrator POST                 /v1/nodes/{node}/storage-pools/{storagepool}/rebuild
administrator POST                 /v1/nodes/{node}/join-token
administrator PUT                  /v1/nodes/{node}/revoke
administrator PUT                  /v1/nodes/{node}/leave
administrator PUT                  /v1/nodes/{node}/reconnect
administrator PUT                  /v1/nodes/{node}/restore
administrator PUT,DELETE           /v1/nodes/{node}/storage-pools/{storagepool}
administrator POST                 /v1/physical-storage/{node}
administrator DELETE               /v1/remotes
administrator POST                 /v1/remotes/ebs
administrator PUT                  /v1/remotes/ebs/{remote}
administrator PUT                  /v1/remotes/linstor/{remote}
administrator DELETE               /v1/remotes/{remote}/backups/schedule/{schedule}/delete
administrator PUT                  /v1/remotes/{remote}/backups/schedule/{schedule}/disable
administrator PUT                  /v1/remotes/{remote}/backups/schedule/{schedule}/enable
administrator PUT                  /v1/resource-definitions/{resource}/drbd-proxy
administrator POST                 /v1/resource-definitions/{resource}/drbd-proxy/disable/{node_a}/{node_b}
administrator POST                 /v1/resource-definitions/{resource}/drbd-proxy/enable/{node_a}/{node_b}
administrator POST,DELETE          /v1/resource-definitions/{resource}/files/{file}
administrator POST                 /v1/resource-groups/{resource_group}/volume-groups
administrator PUT,DELETE           /v1/resource-groups/{resource_group}/volume-groups/{volume_number}
administrator POST                 /v1/notifications/receivers
administrator DELETE               /v1/notifications/receivers/{receiver}
administrator POST                 /v1/notifications/receivers/{receiver}/test
administrator POST                 /v1/notifications/silences
administrator DELETE               /v1/notifications/silences/{silence}
administrator POST                 /v1/schedules
administrator PUT,DELETE           /v1/schedules/{schedule}
administrator GET                  /v1/sos-report
administrator GET                  /v1/sos-report/download
administrator POST                 /v1/storage-pool-definitions
administrator PUT,DELETE           /v1/storage-pool-definitions/{storagepool}
`

// levelsByName maps the names used in routeTable to access levels.
var levelsByName = map[string]accessLevel{"public": public, "reader": reader, "tenant": tenant, "operator": operator,
	"receiver": receiver, "pool-creator": poolCreator, "provisioner": provisioner, "administrator": administrator}

// levelsByRoute maps a route such as "PUT /v1/nodes/{node}" to its access level.
var levelsByRoute = parseRouteTable()

func parseRouteTable() map[string]accessLevel {
	out := map[string]accessLevel{}
	for line := range strings.Lines(routeTable) {
		row := strings.Fields(line)
		if len(row) == 0 {
			continue
		}
		for method := range strings.SplitSeq(row[1], ",") {
			out[method+" "+row[2]] = levelsByName[row[0]]
		}
	}
	return out
}

func requiredLevel(route string) accessLevel { return levelsByRoute[route] }

// RequiredRole returns the lowest role that may use a route.
func RequiredRole(route string) Role { return requiredLevel(route).role() }

// EffectiveRoute returns the route by which a request is authorized. Listing external files with their
// content is equivalent to reading each file, and the files may contain passwords.
func EffectiveRoute(route string, query url.Values) string {
	content := strings.ToLower(query.Get("content"))
	withContent := content != "" && content != "false" && content != "0"
	if route == "GET /v1/files" && withContent {
		return "GET /v1/files/{file}"
	}
	return route
}

// IsPublic reports whether a route can be used without credentials.
func IsPublic(route string) bool { return requiredLevel(route) == public }

// IsMutating reports whether a route changes state and therefore belongs in the audit log. This includes the
// SOS report routes, for which LINSTOR's API uses GET.
func IsMutating(route string) bool {
	return requiredLevel(route) < reader &&
		(!strings.HasPrefix(route, "GET ") || strings.HasPrefix(route, "GET /v1/sos-report"))
}

// Routes returns all routes in the route table.
func Routes() []string {
	out := make([]string, 0, len(levelsByRoute))
	for r := range levelsByRoute {
		out = append(out, r)
	}
	return out
}
