package name

import (
	"net/netip"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// CheckAddress validates the IP address of a network interface.
func CheckAddress(s string) *apierror.Error {
	reason := ""
	switch a, err := netip.ParseAddr(s); {
	case s == "":
		reason = "it is empty"
	case err != nil:
		reason = "it is neither an IPv4 nor an IPv6 address"
	case a.Zone() != "":
		reason = "an address with a zone is only valid on one host"
	case a.IsUnspecified():
		reason = "it is the wildcard address, which matches every address of a host"
	case a.IsMulticast():
		reason = "it is a multicast address"
	}
	if reason == "" {
		return nil
	}
	return apierror.New(v1.FailInvalidNetAddr, "'%s' is not a valid IP address.", printable(s)).
		Because("field 'address': %s", reason).
		Fix("Use the address at which other nodes reach this node, such as 192.0.2.10 or 2001:db8::10.")
}
