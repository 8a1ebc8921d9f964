// Package capability is the catalog of storage pool kinds and layers. It has one entry for each, with the
// facts that the API, the placer, the rules, the CLI and the satellite need. No other package lists kinds or
// layers; they all query this catalog.
//
// The code that operates a pool kind on a node is in internal/satellite/provider, and the code for layers is
// in internal/satellite/layer.
package capability
