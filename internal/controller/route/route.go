// Package route is how a feature declares an endpoint. The declaration is the only one: the server's access check,
// the OpenAPI document, the API reference and the plain methods of the Go client derive from it.
//
//	           without a body   with a body
//	reads      Read             Query
//	changes    Command          Write
//
// These four take pure functions, which read a World or change a Tx, and get the time and random numbers only from
// their arguments. Package request commits a change, or plans it for a dry run. An endpoint that needs I/O uses Fetch
// or Act, and belongs in the subpackage effects of its feature. Package rest handles HTTP for all of them.
package route

import (
	"cmp"
	"context"
	"reflect"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Spec describes an endpoint.
type Spec struct {
	// Name is the method that is generated for the Go client: "Trash.Restore" stands for TrashService.Restore. It is
	// empty if that method is written by hand.
	Name string
	// Summary is a sentence in the imperative, for the documentation.
	Summary string
	// Access, AlsoFor and NotFor form the authz.Rule. The default admits only administrators.
	Access          authz.Access
	AlsoFor, NotFor authz.Role
	// IsAudited puts a GET request into the audit log, like a change.
	IsAudited bool
	// Status is the HTTP status of a successful response; 0 means 200.
	Status int
	// Mask contains the operation and object bits of the return codes in the response.
	Mask v1.Code
	// Query lists the query parameters, separated by spaces. A change has dry_run, and a pure change also wait.
	Query string
	// Request, Response and Failure describe bodies that the types of the handler do not. Each is a media type, or
	// types of api/v1 with | between the alternatives.
	Request, Response, Failure string
	// BodyOptional means that the body may be omitted. Write implies it for PUT.
	BodyOptional bool
	// MaxBodyBytes raises the limit on the size of the body, for a route that receives a document or bulk data.
	MaxBodyBytes int64
	// NeedsCatalog means that the backup catalog of the remote in the path is loaded before the route runs.
	NeedsCatalog bool
	// NeedsCatalogFor, if set, decides that for each request.
	NeedsCatalogFor func(r *Request) bool
	// ProbeRemote, if set, returns a remote that is tested before Write runs.
	ProbeRemote func(w *model.World, r *Request) (*link.Remote, error)
	// ProbeCluster, if set, returns another cluster whose identity is queried before Write runs.
	ProbeCluster func(w *model.World, r *Request) (*OtherCluster, error)
	// AllowedSource returns the address of the only host that may use the route without credentials. If it is
	// nil, only the caller's permissions apply.
	AllowedSource func(w *model.World, r *Request) (address string, err error)
	// ShouldDelay, if set, reports a condition that would make Write fail, but usually ends within seconds. The
	// request waits that long for it to end.
	ShouldDelay func(w *model.World, r *Request) bool
	// Prepares, if set, makes the change that the requester intends next. That change is not committed, but the request
	// is refused if that change would be, and a plan includes its messages and its effect on redundancy.
	Prepares WriteFunc
	// WrapSuccess, if set, builds the response body of a successful request.
	WrapSuccess func(r *Request, rcs []v1.ApiCallRc) any
	// WrapError, if set, builds the response body of a failed request.
	WrapError func(rc v1.ApiCallRc) any
	// NoWait means that the response is sent without waiting for the satellites.
	NoWait bool
	// ChangesFiles means that the route changes the external files of nodes. The nodes are updated before the
	// response is sent.
	ChangesFiles bool
}

// WriteFunc changes the state and returns messages that describe the change. It may be called several times.
type WriteFunc func(tx *model.Tx, r *Request) ([]v1.ApiCallRc, error)

// Route is an endpoint. At most one of Read, Write, Call and Events is set.
type Route struct {
	// Pattern is a pattern of net/http, such as "GET /v1/nodes/{node}".
	Pattern string
	Spec
	// In and Out are the types of the bodies. In is nil without a body, and Out for a list of messages.
	In, Out reflect.Type
	// HasDryRun is set if the endpoint changes something, and responds with a plan to a dry run.
	HasDryRun bool
	Read      func(w *model.World, r *Request) (any, error)
	Write     WriteFunc
	Call      func(ctx context.Context, r *Request) (any, error)
	Events    *EventSource
}

// Method returns the HTTP method.
func (rt *Route) Method() string {
	method, _, _ := strings.Cut(rt.Pattern, " ")
	return method
}

// Path returns the path with its wildcards.
func (rt *Route) Path() string {
	_, path, _ := strings.Cut(rt.Pattern, " ")
	return path
}

// Rule returns who may use the endpoint.
func (rt *Route) Rule() authz.Rule {
	return authz.Rule{Access: rt.Access, AlsoFor: rt.AlsoFor, NotFor: rt.NotFor}
}

// IsMutating reports whether requests belong in the audit log, and must not come from another site.
func (rt *Route) IsMutating() bool {
	return rt.IsAudited || (rt.Access < authz.Readers && rt.Method() != "GET")
}

// IsGateway reports whether the endpoint belongs to the API of LINSTOR Gateway, which has its own error format.
func (rt *Route) IsGateway() bool { return strings.HasPrefix(rt.Path(), "/api/v2/") }

// Declare describes an endpoint that package rest serves itself.
func Declare(pattern string, spec Spec) Route {
	spec.Status = cmp.Or(spec.Status, 200)
	return Route{Pattern: pattern, Spec: spec}
}

// Read declares an endpoint that reads the state.
func Read[Out any](pattern string, read func(*model.World, *Request) (Out, error), spec Spec) Route {
	rt := Declare(pattern, spec)
	rt.Out = reflect.TypeFor[Out]()
	if list, ok := any(*new(Out)).(List); ok {
		rt.Out = list.sliceType()
	}
	rt.Read = func(w *model.World, r *Request) (any, error) { return read(w, r) }
	return rt
}

// Query is like Read for a request with a body.
func Query[In, Out any](pattern string, read func(*model.World, *Request, *In) (Out, error), spec Spec) Route {
	rt := Read(pattern, func(w *model.World, r *Request) (Out, error) { return read(w, r, r.Body.(*In)) }, spec)
	rt.In = reflect.TypeFor[In]()
	return rt
}

// Command declares an endpoint that changes the state.
func Command(pattern string, write WriteFunc, spec Spec) Route {
	rt := Declare(pattern, spec)
	rt.Write, rt.HasDryRun = write, true
	return rt
}

// Write is like Command for a request with a body, which is never nil.
func Write[In any](pattern string, write func(*model.Tx, *Request, *In) ([]v1.ApiCallRc, error), spec Spec) Route {
	rt := Command(pattern, func(tx *model.Tx, r *Request) ([]v1.ApiCallRc, error) {
		rcs, err := write(tx, r, r.Body.(*In))
		if names, all := snapshotCopies(r.Body); err == nil {
			err = replica.RequestSnapshots(tx, names, all)
		}
		return append(rcs, UnsupportedFieldWarnings(r.Body)...), err
	}, spec)
	rt.In = reflect.TypeFor[In]()
	// Clients send an empty body for a modification without changes.
	rt.BodyOptional = rt.BodyOptional || (rt.Method() == "PUT" && !rt.IsGateway())
	return rt
}

// Fetch declares an endpoint that needs I/O, and changes nothing.
func Fetch[Out any](pattern string, fetch func(context.Context, *Request) (Out, error), spec Spec) Route {
	rt := Declare(pattern, spec)
	rt.Out = reflect.TypeFor[Out]()
	rt.Call = func(ctx context.Context, r *Request) (any, error) { return fetch(ctx, r) }
	return rt
}

// NoBody is the input of an Act without a body.
type NoBody struct{}

// Act declares an endpoint that needs I/O to change something. The handler must honor Request.DryRun. If it returns a
// v1.Plan, a dry run gets all of it, and any other request its messages.
func Act[In, Out any](pattern string, act func(context.Context, *Request, *In) (Out, error), spec Spec) Route {
	rt := Declare(pattern, spec)
	rt.HasDryRun = true
	if in := reflect.TypeFor[In](); in != reflect.TypeFor[NoBody]() {
		rt.In = in
	}
	rt.Call = func(ctx context.Context, r *Request) (any, error) {
		in, _ := r.Body.(*In)
		return act(ctx, r, in)
	}
	return rt
}

// Reply returns the result of an Act that has only messages.
func Reply(rcs ...v1.ApiCallRc) v1.Plan { return v1.Plan{Messages: rcs} }

// Events declares a stream of server-sent events.
func Events(pattern string, source EventSource, spec Spec) Route {
	rt := Declare(pattern, spec)
	rt.Events, rt.Response = &source, "text/event-stream"
	return rt
}
