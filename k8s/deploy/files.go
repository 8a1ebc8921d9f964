// Package deploy holds the Kubernetes manifests of the storage cluster. Both kubectl and the operator apply
// them.
package deploy

import "embed"

// Files contains the manifests that the operator applies.
//
//go:embed base snapshots
var Files embed.FS
