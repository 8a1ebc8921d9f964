// Package config loads the settings of the controller and the satellite. The sources, in increasing order of
// precedence, are built-in defaults, the environment, the TOML file and the command line. The order, the file
// names and most keys are the same as in LINSTOR.
//
// Invariants: every value records its source, and no setting is silently ignored. An unknown key is an error,
// and a known key that has no effect in this version produces a warning.
//
// The package only reads and validates the configuration. It must not open the certificates, databases or
// ports that the values refer to; the code that uses them does that.
package config
