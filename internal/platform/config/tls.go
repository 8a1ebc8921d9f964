package config

// Certificates names PEM files. They are reloaded when they change.
type Certificates struct {
	Certificate string
	Key         string
	CA          string
}

// IsSet reports whether both a certificate and a key are configured.
func (c Certificates) IsSet() bool { return c.Certificate != "" && c.Key != "" }

// fields returns the keys of a section. Their descriptions say what the certificate is for and what the CA signs.
func (c *Certificates) fields(section, purpose, signed string) []*field {
	return []*field{
		{key: section + ".certificate", ptr: &c.Certificate, help: "PEM file of the certificate for " + purpose + "."},
		{key: section + ".key", ptr: &c.Key, help: "PEM file of the key of `" + section + ".certificate`."},
		{key: section + ".ca", ptr: &c.CA, help: "PEM file of the CA that signs " + signed + "."},
	}
}

// Keystores names Java keystores in JKS or PKCS #12 format, as an alternative to PEM files.
type Keystores struct {
	Keystore           string
	KeystorePassword   string
	KeyPassword        string
	Truststore         string
	TruststorePassword string
}

// firstMissingSetting returns the first required PEM setting of a section that is not set, or "".
func (c Certificates) firstMissingSetting(section string, withCA bool) string {
	switch {
	case c.Certificate == "":
		return section + ".certificate"
	case c.Key == "":
		return section + ".key"
	case withCA && c.CA == "":
		return section + ".ca"
	}
	return ""
}

// fixUsePEMFiles explains how to convert a Java keystore to PEM files.
const fixUsePEMFiles = "specify the paths of PEM files; convert a Java keystore with 'keytool -importkeystore " +
	"-deststoretype " +
	"pkcs12' and 'openssl pkcs12'"

// VerifiesClients reports whether HTTPS is served with a CA or a truststore for client certificates.
func (c *Controller) VerifiesClients() bool {
	return c.HTTPS.Enabled && (c.HTTPSPEM.CA != "" || c.HTTPSKeystores.Truststore != "")
}

// resolveHTTPS selects the certificates for HTTPS. In LINSTOR, the keystore turns HTTPS on: https.enabled need not
// be set with it, and may be set without it.
func (c *Controller) resolveHTTPS() {
	k, enabled := &c.HTTPSKeystores, c.find("https.enabled")
	hasPEM := c.HTTPSPEM != Certificates{}
	allowed := c.HTTPS.Enabled || !c.isSet(enabled.key)
	if k.Keystore != "" && !hasPEM && allowed {
		c.HTTPS.Enabled = true
		k.Keystore, k.Truststore = c.ResolvePath(k.Keystore), c.ResolvePath(k.Truststore)
		return
	}
	if unconfigured := !hasPEM && k.Truststore == ""; unconfigured && c.HTTPS.Enabled && c.HTTP.Enabled {
		c.httpsWarnings = []Warning{{Source: enabled.source, Key: enabled.key,
			Reason: "has no effect without https.certificate or https.keystore; the default applies"}}
		c.HTTPS.Enabled, enabled.source = false, sourceDefault
	}
	*k = Keystores{}
	for _, key := range []string{"keystore", "keystore_password", "truststore", "truststore_password"} {
		c.find("https." + key).ignoreReason = "HTTPS is off, uses PEM files, or has no keystore"
	}
}
