// Package name validates and parses the basic values of the object model: names, external names, numbers,
// ranges, sizes, addresses, layer stacks and combinations of storage providers.
//
// All functions are pure and must not depend on the state of any object. A validation error names the field,
// the violated rule and a valid alternative.
package name
