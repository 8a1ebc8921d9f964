package authz

// Access names the callers that may use an endpoint.
type Access int

// Values of Access, from the most to the least restrictive.
const (
	// Administrators is the zero value, so it applies to an endpoint that declares nothing else.
	Administrators Access = iota
	Provisioners
	PoolCreators
	// Operators is for objects that belong to no resource group. It excludes operators that are limited to
	// resource groups.
	Operators
	// Tenants is for objects in resource groups. It also admits operators that are limited to the group of the
	// object, and the role Platform.
	Tenants
	// Receivers is for incoming snapshots. It admits receivers, and operators that are not limited.
	Receivers
	// Readers is for requests that change nothing and reveal no secret.
	Readers
	Anyone
)

// Rule says who may use an endpoint. The zero value admits only administrators.
type Rule struct {
	Access Access
	// AlsoFor is admitted and NotFor is refused, regardless of Access.
	AlsoFor, NotFor Role
}

// Role returns the lowest role that has the access.
func (a Access) Role() Role {
	switch a {
	case Anyone:
		return NoRole
	case Readers:
		return Reader
	case Receivers:
		return Receiver
	case Tenants, Operators:
		return Operator
	case PoolCreators:
		return PoolCreator
	case Provisioners:
		return Provisioner
	}
	return Administrator
}
