package hostcheck

import (
	"cmp"
	"strings"
)

// Family is a group of distributions that share a package manager and package names.
type Family string

// The families for which Holdfast has packages.
const (
	Debian Family = "debian"
	RHEL   Family = "rhel"
	SUSE   Family = "suse"
)

// Distribution identifies the operating system of a host.
type Distribution struct {
	// ID is the field of that name in os-release(5), such as "ubuntu".
	ID string
	// Name is the name for users, with the version.
	Name   string
	Family Family
}

// ParseOSRelease parses the contents of /etc/os-release.
func ParseOSRelease(text string) Distribution {
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		fields[key] = strings.Trim(value, `"'`)
	}
	d := Distribution{ID: fields["ID"], Name: cmp.Or(fields["PRETTY_NAME"], fields["ID"], "unknown")}
	families := map[string]Family{"debian": Debian, "ubuntu": Debian, "rhel": RHEL, "fedora": RHEL, "suse": SUSE}
	for id := range strings.FieldsSeq(d.ID + " " + fields["ID_LIKE"]) {
		d.Family = cmp.Or(d.Family, families[id])
	}
	return d
}

// PackageName translates the name of a Debian package into the name that the family uses.
func (f Family) PackageName(debian string) string {
	renamed := map[Family]map[string]string{
		RHEL: {"thin-provisioning-tools": "device-mapper-persistent-data", "drbd-utils": "drbd9x-utils"},
	}
	return cmp.Or(renamed[f][debian], debian)
}

// InstallCommand returns the command with which a user installs packages, or "" for an unknown family.
func (f Family) InstallCommand() string {
	return map[Family]string{Debian: "apt-get install", RHEL: "dnf install", SUSE: "zypper install"}[f]
}
