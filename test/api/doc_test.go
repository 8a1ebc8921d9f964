// Package api tests the REST API from a client's point of view. The tests run a complete cluster in one
// process and validate every response against the LINSTOR API specification, if it covers the endpoint. The
// package contains only tests.
package api
