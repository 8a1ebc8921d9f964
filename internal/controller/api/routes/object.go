// Package routes is the contract of an API object: a list of routes, each a pure
// function on the state. One folder below this one holds one kind of object;
// all/ lists them. The HTTP side (decoding, committing, waiting, status codes) is
// done once, by package rest.
//
// Invariant: a route reads a World or changes a Tx and nothing else: no I/O, no
// clock, no randomness but what the Tx brings.
package routes

import (
	"context"
	"iter"
	"net/url"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placer"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Route is one call of the API.
type Route struct {
	Method string
	// Path is a net/http pattern path with {wildcards}, without the /v1 prefix.
	Path string
	// Success is the HTTP status without an error; 0 means 200.
	Success int
	// Body makes the value that the request's body is decoded into; nil takes none.
	Body func() any
	// Optional bodies may be left out.
	Optional bool
	// Mask is the operation and object part of the answer's codes.
	Mask v1.Code
	// Read answers a reading call. Exactly one of Read and Write is set.
	Read func(w *model.World, r *Request) (any, error)
	// Catalogue tells that the call is about the backups at the remote in its path, which are
	// read first.
	Catalogue bool
	// Reach gives a remote that must be reached and writable before Write; nil for none.
	Reach func(w *model.World, r *Request) (*link.Remote, error)
	// Meet gives another cluster that is asked for its identity before Write; nil for none.
	Meet func(w *model.World, r *Request) (*OtherCluster, error)
	// From gives the address of the only host that may make the call, for callers without
	// credentials; nil leaves that to the caller's rights.
	From func(w *model.World, r *Request) (address string, err error)
	// Write changes the state and answers what was done.
	Write func(tx *model.Tx, r *Request) ([]v1.ApiCallRc, error)
	// Answer wraps what a successful call answers; nil leaves it as it is.
	Answer func(r *Request, rcs []v1.ApiCallRc) any
	// Failed wraps what a call answers that has failed; nil leaves it as it is.
	Failed func(rc v1.ApiCallRc) any
	// NoWait routes answer without waiting for satellites.
	NoWait bool
	// Files tells that the call changes which external files nodes have: they are told before
	// it answers.
	Files bool
}

// OtherCluster is how the controller of another cluster is reached.
type OtherCluster struct {
	URL string
	// Token is one of that cluster's; empty where it asks for none.
	Token string
	// Fingerprint is the SHA-256 of its certificate, where no authority vouches for that.
	Fingerprint string
	// Unvouched is the SHA-256 of a certificate that nobody vouches for, and to which the token
	// was therefore not sent.
	Unvouched string
	// ID is the cluster's identity, once it has answered, and Problem why it has not.
	ID      string
	Problem error
	// Holdfast tells that it has answered as only Holdfast does.
	Holdfast bool
}

// Taken is how a group of snapshots was taken.
type Taken struct {
	// Waited is how long writes stood still.
	Waited time.Duration
	// InUse has the nodes where the device of a resource was open, by the resource's key.
	InUse map[string][]string
	// Torn are the resources that were written to meanwhile and have several parts: these are of
	// different moments.
	Torn []string
	// NotFrozen says why a mounted file system could not be frozen; empty if none failed.
	NotFrozen string
}

// Request is a decoded call.
type Request struct {
	Path  map[string]string
	Query url.Values
	Body  any
	// Now is the time of a reading call.
	Now time.Time
	// Catalogue has the backups at the remote, for routes that ask for it.
	Catalogue *backupmanifest.Catalog
	// Other is the cluster that Meet has named, with what it has answered; nil for none.
	Other *OtherCluster
	// Placements collects what the placer said, for plans and explanations.
	Placements placer.Trace
	// AwaitNodes and AwaitPools are waited for besides the touched resources.
	AwaitNodes []string
	AwaitPools [][2]string
	// AwaitReplicas are replicas, each by its definition and node, that are waited for
	// although nothing about them has changed: what was asked for is under way already.
	AwaitReplicas [][2]string
	// Taken is what is known of these snapshots once they have been taken.
	Taken Taken
	// TakeSnapshots is the group of the snapshots that are to be taken once the change is
	// stored; see package snapshotter.
	TakeSnapshots string
	// Then is the second half of the change, once the snapshots have been taken; nil for none.
	// Undo takes back the first half if the second one fails. It may run late, and must do nothing
	// if the second half was stored after all.
	Then func(tx *model.Tx, r *Request) ([]v1.ApiCallRc, error)
	Undo func(tx *model.Tx) error
	// Last is what remains to be done once the state is as When says. It is done by the
	// controller itself where the call does not wait for so long.
	When func(w *model.World) bool
	Last func(tx *model.Tx) ([]v1.ApiCallRc, error)
}

// Param is a part of the path.
func (r *Request) Param(name string) string { return r.Path[name] }

// Bool reads a query flag as clients write it: true, True, 1.
func (r *Request) Bool(name string, missing bool) bool {
	switch strings.ToLower(r.Query.Get(name)) {
	case "":
		return missing
	case "true", "1", "yes":
		return true
	}
	return false
}

// List reads a repeatable query key.
func (r *Request) List(name string) []string { return r.Query[name] }

// PageOf reads which page is asked for; offset and limit count only with a positive limit, and a
// limit of 0 is none.
func PageOf(r *Request) (offset, limit int) {
	if limit = atoi(r.Query.Get("limit")); limit > 0 {
		offset = atoi(r.Query.Get("offset"))
	}
	return offset, limit
}

// Cut gives the elements of a page; a limit of 0 is none.
func Cut[T any](all iter.Seq[T], offset, limit int) iter.Seq[T] {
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

func atoi(s string) int {
	n := 0
	for _, c := range s {
		if c < '0' || c > '9' || n > 1<<40 {
			return 0
		}
		n = n*10 + int(c-'0')
	}
	return n
}

// Filter is a set of names that a list is narrowed to; empty lets all pass.
type Filter map[string]bool

// NameFilter makes a filter from a repeatable query key.
func NameFilter(r *Request, key string) Filter {
	f := Filter{}
	for _, n := range r.List(key) {
		f[model.Key(n)] = true
	}
	return f
}

// Has tells whether a name passes.
func (f Filter) Has(name string) bool { return len(f) == 0 || f[model.Key(name)] }

// HasProps tells whether an object's properties match every "key" and "key=value"
// of the request's props.
func HasProps(r *Request, props map[string]string) bool {
	for _, want := range r.List("props") {
		k, v, exact := strings.Cut(want, "=")
		if key, f := prop.NormalizeKey(k); f == nil {
			k = key
		}
		got, ok := props[k]
		if !ok || exact && got != v {
			return false
		}
	}
	return true
}

// New makes an empty body of a type.
func New[T any]() any { return new(T) }

// Snapshotter takes the snapshots that a request has ordered; see package snapshotter.
type Snapshotter interface {
	// Take takes the snapshots of a group that has been stored.
	Take(ctx context.Context, group string) (Taken, error)
	// Abort deletes the incomplete snapshots of a group and runs undo, as soon as that can be stored.
	Abort(ctx context.Context, group string, undo func(*model.Tx) error)
}
