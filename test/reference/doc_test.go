// Package reference generates docs/reference, the daemons' man pages and the OpenAPI document from the code, and
// fails if the committed files differ. The hand-written parts are in testdata. Run make docs to regenerate them.
package reference
