// Package render converts the cluster state to API response bodies and status text. It is pure. Every list
// and every GET of a single object uses it, so that an object looks the same wherever it appears.
package render
