package route

import (
	"cmp"
	"iter"
	"net/url"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// OtherCluster describes how to reach the controller of another cluster.
type OtherCluster struct {
	URL string
	// Token is an API token of that cluster. It is empty if the cluster requires none.
	Token string
	// Fingerprint is the SHA-256 hash of the cluster's certificate, for a certificate that no trusted CA has
	// signed.
	Fingerprint string
	// UntrustedFingerprint is the SHA-256 hash of a certificate that could not be verified. The token was not
	// sent to that server.
	UntrustedFingerprint string
	// ID is the identity that the cluster reported. Err is the reason why it did not report one.
	ID  string
	Err error
	// IsHoldfast means that the response identified the other controller as Holdfast.
	IsHoldfast bool
}

// Request is a decoded API request.
type Request struct {
	Route *Route
	Path  map[string]string
	Query url.Values
	// Body is for the hooks in Spec. Handlers get it as an argument.
	Body any
	// Decode reads the body of a route whose path determines its type.
	Decode func(into any) error
	// DryRun is set if the caller wants only a plan.
	DryRun bool
	// Wait is how long a change waits for the nodes.
	Wait time.Duration
	// Actor names the caller in the journal, and RemoteAddr is its address and port.
	Actor, RemoteAddr string
	// LastEventID is the header Last-Event-ID.
	LastEventID string
	// Location is set by a handler for the header of that name.
	Location string
	// Caller is the sender of the request. Every request and its changes are authorized, so a route
	// needs it only to hide objects or to choose defaults.
	Caller authz.Principal
	// Now is the time of a read-only request.
	Now time.Time
	// Progress returns the progress of the running transfers by ID, for a read-only request.
	Progress func() map[string]v1.BackupProgress
	// Monitor is set for a read-only request.
	Monitor Monitor
	// Catalog lists the backups on the remote. It is set for routes with NeedsCatalog.
	Catalog *backupmanifest.Catalog
	// Capabilities is the result of the test of the remote that ProbeRemote returned.
	Capabilities v1.S3Capabilities
	// OtherCluster is the cluster that ProbeCluster returned, including its response, or nil.
	OtherCluster *OtherCluster
	// Placements collects the decisions of the placer for plans and explanations.
	Placements placer.Trace
	// AwaitNodes and AwaitPools (by node and pool name) are waited for in addition to the changed resources.
	AwaitNodes []string
	AwaitPools [][2]string
	// AwaitReplicas lists replicas, by resource definition and node, to wait for although the request did not
	// change them, because the requested operation is already in progress.
	AwaitReplicas [][2]string
	// AwaitFile is the external file that a route with ChangesFiles has changed, if its path does not name it.
	AwaitFile string
	// AwaitDevice is the replica, by resource definition and node, that must be usable even if it already existed.
	AwaitDevice [2]string
	// Operation is the ID of the operation that the request has started. The response waits until it has ended
	// or continues in the background.
	Operation string
}

// Param returns the value of a path wildcard.
func (r *Request) Param(name string) string { return r.Path[name] }

// Bool parses a boolean query parameter in the forms that clients use: true, True, 1 or yes.
func (r *Request) Bool(name string, fallback bool) bool {
	switch strings.ToLower(r.Query.Get(name)) {
	case "":
		return fallback
	case "true", "1", "yes":
		return true
	}
	return false
}

// List returns all values of a query parameter.
func (r *Request) List(name string) []string { return r.Query[name] }

// CheckPage returns an error if the query parameter limit or offset is given, and is not a count.
func CheckPage(r *Request) error {
	for _, name := range []string{"limit", "offset"} {
		if _, isValid := r.count(name); !isValid {
			return apierror.New(v1.FailInvalidRequest, "The value of '%s' is not valid.", name).
				Because("it is not a number from 0 to 2147483647").Fix("Use a value such as 10.").WithStatus(400)
		}
	}
	return nil
}

// count returns 0 for a missing or empty parameter. As in LINSTOR, a negative limit is another way to ask for none.
func (r *Request) count(name string) (n int, isValid bool) {
	parsed, err := strconv.ParseInt(cmp.Or(r.Query.Get(name), "0"), 10, 32)
	return int(max(parsed, 0)), err == nil && (parsed >= 0 || name == "limit")
}

// PageOf returns the offset and limit of a request that has passed CheckPage. A limit of 0 means no limit, in which
// case the offset is ignored.
func PageOf(r *Request) (offset, limit int) {
	if limit, _ = r.count("limit"); limit > 0 {
		offset, _ = r.count("offset")
	}
	return offset, limit
}

// PageSeq returns the elements of one page of a sequence. A limit of 0 means no limit.
func PageSeq[T any](all iter.Seq[T], offset, limit int) iter.Seq[T] {
	return func(yield func(T) bool) {
		n := 0
		for e := range all {
			if n++; n <= offset {
				continue
			}
			if !yield(e) || n == offset+limit {
				return
			}
		}
	}
}

// Page applies offset and limit to a list.
func Page[T any](r *Request, all []T) []T {
	offset, limit := PageOf(r)
	if limit == 0 {
		return all
	}
	offset = min(offset, len(all))
	return all[offset:min(len(all), offset+limit)]
}

// Filter is a set of names to which a list is restricted. An empty filter matches all names.
type Filter map[string]bool

// NameFilter builds a filter from the values of a query parameter.
func NameFilter(r *Request, key string) Filter {
	f := Filter{}
	for _, n := range r.List(key) {
		f[model.Key(n)] = true
	}
	return f
}

// Has reports whether name matches the filter.
func (f Filter) Has(name string) bool { return len(f) == 0 || f[model.Key(name)] }

// HasProps reports whether an object's properties match every "key" and "key=value" in the props query
// parameter.
func HasProps(r *Request, props map[string]string) bool {
	for _, want := range r.List("props") {
		k, v, exact := strings.Cut(want, "=")
		if key, f := prop.NormalizeKey(k); f == nil {
			k = key
		}
		got, ok := props[k]
		// A secret never matches, because the filter would confirm a guess.
		if differs := exact && got != v; !ok || differs || prop.IsSecret(k) {
			return false
		}
	}
	return true
}

// TransferKindName returns the name of a transfer kind for use in messages.
func TransferKindName(kind model.TransferKind) string {
	if kind == model.TransferRestoreTest {
		return "restore test"
	}
	if kind == model.TransferVerify {
		return "verification"
	}
	return string(kind)
}

// Monitor provides the results of the monitoring. Callers must not modify them.
type Monitor interface {
	Current() *v1.IOStats
	// History returns the series with a key from iostats.SeriesKey, for the given time up to now.
	History(key string, span time.Duration) v1.IOHistory
	// Events returns the recent events, newest first.
	Events() []v1.ClusterEvent
}

// FindPool returns the storage pool in the wildcards node and storagepool.
func FindPool(w *model.World, r *Request) (*model.Pool, error) {
	n, p := r.Param("node"), r.Param("storagepool")
	if _, err := apicall.FindNode(w, n); err != nil {
		return nil, err
	}
	if got, ok := w.Pools.Get(n, p); ok {
		return got, nil
	}
	return nil, apicall.NotFound(v1.FailNotFoundStoragePool, describe.PoolName(n, p), "Node", n, "StorPoolDfn", p)
}
