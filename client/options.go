package client

import (
	"context"
	"net/url"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Option configures a single request.
type Option func(*requestOptions)

type requestOptions struct {
	query   url.Values
	header  map[string]string
	dryRun  bool
	raw     *[]byte
	timeout time.Duration
}

// DryRun requests the Plan of a change instead of applying the change.
func DryRun() Option {
	return func(c *requestOptions) {
		c.dryRun = true
		c.query.Set("dry_run", "true")
	}
}

// Wait selects whether the controller responds to a change only after it has been applied on all nodes
// (true), or as soon as it has been accepted (false). By default the controller decides.
func Wait(wait bool) Option { return Query("wait", strconv.FormatBool(wait)) }

// Query sets a query parameter. The parameter is repeated for each value.
func Query(key string, values ...string) Option {
	return func(c *requestOptions) {
		c.query.Del(key)
		for _, v := range values {
			c.query.Add(key, v)
		}
	}
}

// Filter limits a list to the given names, as in Filter("nodes", "a", "b"). Without names it has no effect.
func Filter(key string, values ...string) Option {
	return func(c *requestOptions) {
		for _, v := range values {
			c.query.Add(key, v)
		}
	}
}

// Page requests a range of a list. A limit of 0 means unlimited.
func Page(offset, limit int) Option {
	return func(c *requestOptions) {
		c.query.Set("offset", strconv.Itoa(offset))
		c.query.Set("limit", strconv.Itoa(limit))
	}
}

// Cached requests the last known free space instead of querying the nodes.
func Cached() Option { return Query("cached", "true") }

// WithVolumeDefinitions includes the volume definitions in a list of resource definitions.
func WithVolumeDefinitions() Option { return Query("with_volume_definitions", "true") }

// KeepTieBreaker makes a request to delete a replica keep the node as a diskless tiebreaker instead of
// removing it from the resource.
func KeepTieBreaker() Option { return Query("keep_tiebreaker", "True") }

// Raw stores the unmodified response body in dst.
func Raw(dst *[]byte) Option { return func(c *requestOptions) { c.raw = dst } }

// Timeout sets the timeout of the request.
func Timeout(d time.Duration) Option { return func(c *requestOptions) { c.timeout = d } }

func withHeader(key, value string) Option {
	return func(c *requestOptions) { c.header[key] = value }
}

// Reply is the response to a mutating request.
type Reply struct {
	Status int
	// RCs are the controller's messages.
	RCs []v1.ApiCallRc
	// Plan is set for a dry run. RCs then holds the plan's messages.
	Plan *v1.Plan
	// Raw is the unmodified response body.
	Raw []byte
}

// Ref looks up key, such as "RscDfn", in the ObjRefs of the reply's messages. It returns the first value that
// it finds, or "" if there is none.
func (r *Reply) Ref(key string) string {
	for _, rc := range r.RCs {
		if v, ok := rc.ObjRefs[key]; ok {
			return v
		}
	}
	return ""
}

type dryRunOnlyKey struct{}

// RequireDryRun returns a context in which the methods that return a Reply fail unless they have the option DryRun.
func RequireDryRun(ctx context.Context) context.Context {
	return context.WithValue(ctx, dryRunOnlyKey{}, true)
}
