// Package arch_test enforces the project-wide rules: allowed imports, purity, file and function length,
// style, terminology and documentation of exported names. ARCHITECTURE.md explains the reasons.
//
// A failure names the location and the fix. Exceptions are listed in tables in this package, with a reason,
// so that they are visible in a review.
package arch_test
