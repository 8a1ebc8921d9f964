// Package capability is the catalogue of storage kinds and layers: a row for each, with what the API,
// the placer, the rules, the command line and the satellite have to know of it. No other place
// lists kinds or layers; whoever needs a fact asks its row.
//
// How a kind is driven on a node is in its folder below internal/satellite/provider, how a layer is in
// internal/satellite/layer.
package capability
