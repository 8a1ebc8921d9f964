// Package prop is the catalog of object properties. For each property it defines the key, the classes of
// objects on which it can be set, the valid values, the default and the help text. The package validates
// property changes and resolves inherited values.
//
// A new property needs only one table entry. Validation, spelling suggestions and the properties/info
// endpoints are derived from it.
//
// All functions are pure. A modification is applied completely or not at all. An error names the key, the
// cause and the correction, and never includes the value of a secret.
package prop
