package drbd

import "cmp"

// OptionTLS is the net option that encrypts a connection.
const OptionTLS = "tls"

// NetOptions are the effective net options of a connection, by name.
type NetOptions map[string]string

// WantsTLS reports whether the connection must be encrypted.
func (o NetOptions) WantsTLS() bool { return o[OptionTLS] == "yes" }

// TLSConflict says which other option rules out TLS, or returns "". DRBD accepts such a combination, and replicates in
// clear text.
func (o NetOptions) TLSConflict() string {
	const reason = "only the plain TCP transport implements it, but "
	switch transport := cmp.Or(o["transport"], "tcp"); {
	case transport != "tcp":
		return reason + "the transport is " + transport
	case o["load-balance-paths"] == "yes":
		return reason + "load-balance-paths selects another one"
	}
	return ""
}

// CheckTLS says why these tools cannot encrypt connections, or returns "".
func (t Tools) CheckTLS() (problem string) {
	_, problem = t.CheckOption(SectionNet, OptionTLS, "yes")
	return problem
}

// ShowsTLS reports whether drbdsetup shows whether a connection is encrypted.
func (t Tools) ShowsTLS() bool { return t.Utils.AtLeast(optionTable[SectionNet][OptionTLS].since) }
