package simhost

import (
	"cmp"
	"errors"
	"maps"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// InstallProxy installs the control program of DRBD Proxy. Connections through the proxy are not modeled.
func (d *DRBD) InstallProxy() {
	d.m.withLock(func() {
		d.m.files.mkdirAll("/usr/sbin")
		if err := d.m.writeFile(hostio.File{Path: "/usr/sbin/drbd-proxy-ctl", Mode: 0o755}); err != nil {
			panic(err)
		}
	})
}

// Encryption reports, for the host name of each connected peer, whether the traffic of a resource is encrypted.
func (d *DRBD) Encryption(resource string) map[string]bool {
	out := map[string]bool{}
	d.m.withLock(func() {
		if r := d.res[resource]; r != nil {
			for _, l := range r.links {
				if l.state == linkConnected {
					out[l.name] = l.isEncrypted()
				}
			}
		}
	})
	return out
}

func (l *drbdLink) hasTLSOption() bool { return l.opts["tls"] == "yes" }

// isEncrypted models that only the plain TCP transport looks at the option.
func (l *drbdLink) isEncrypted() bool {
	return l.hasTLSOption() && l.opts["load-balance-paths"] != "yes" && cmp.Or(l.opts["transport"], "tcp") == "tcp"
}

// isOlder reports whether version is set and older than other.
func isOlder(version, other string) bool {
	return version != "" && versionCode(version) < versionCode(other)
}

// knownNetOptions drops the option tls if the module does not have it, which is not an error.
func (d *DRBD) knownNetOptions(opts map[string]string) map[string]string {
	if isOlder(d.Kernel, "9.2.6") {
		opts = maps.Clone(opts)
		delete(opts, "tls")
	}
	return opts
}

// checkKeywords rejects the option tls if the tools lack it.
func (d *DRBD) checkKeywords(confs []*drbdConf) error {
	for _, c := range confs {
		for _, conn := range c.conns {
			if conn.net["tls"] != "" && isOlder(d.Utils, "9.26.0") {
				return errors.New("'an option keyword' expected, but got 'tls'")
			}
		}
	}
	return nil
}
