package prop

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Limits on the properties of one object. The size is that of all keys and values.
const (
	maxCount = 1024
	maxBytes = 128 << 10
)

// CheckSize rejects properties that exceed the limits of an object. Properties that already exceeded them before
// a change are accepted unless they grow, so that such an object can be cleaned up.
func CheckSize(before, after map[string]string) *apierror.Error {
	bytes := totalBytes(after)
	if len(after) <= max(maxCount, len(before)) && bytes <= max(maxBytes, totalBytes(before)) {
		return nil
	}
	return apierror.New(v1.FailInvalidProp, "The object would have too many properties, or they would be too large.").
		Because("it may have %d properties with %d bytes in total, but would have %d with %d bytes",
			maxCount, maxBytes, len(after), bytes).
		Fix("Delete properties that are not needed, and keep large data outside of properties.")
}

func totalBytes(props map[string]string) (n int) {
	for key, value := range props {
		n += len(key) + len(value)
	}
	return n
}

// TenantKeys returns the properties that a user who is limited to resource groups may set and delete. A key that
// ends with '/' is a namespace. Each property affects only the user's own volumes, and cannot override a limit
// that an administrator has set or take space that a quota does not count.
func TenantKeys() []string {
	return []string{
		"Aux/", "FileSystem/", "Encryption/Passphrase", "Luks/AllowDiscards", "StorPoolName", "StorPoolNameDrbdMeta",
		"PeerSlotsNewResource", "DrbdOptions/ExactSize", "DrbdOptions/auto-add-quorum-tiebreaker",
		"DrbdOptions/Disk/block-size", "DrbdOptions/Net/allow-two-primaries", "DrbdOptions/Net/protocol",
		"DrbdOptions/Resource/auto-promote", "DrbdOptions/Resource/on-no-data-accessible",
		"DrbdOptions/Resource/on-no-quorum", "DrbdOptions/Resource/on-suspended-primary-outdated",
		"DrbdOptions/Resource/quorum",
	}
}

// CheckTenantKey rejects a key or a namespace that is not covered by TenantKeys.
func CheckTenantKey(raw string) *apierror.Error {
	key, apiErr := NormalizeKey(raw)
	if apiErr != nil {
		return apiErr
	}
	covers := func(k string) bool { return k == key || (strings.HasSuffix(k, "/") && strings.HasPrefix(key+"/", k)) }
	if slices.ContainsFunc(TenantKeys(), covers) {
		return nil
	}
	return apierror.New(v1.FailAccessDeniedCommand, "Permission denied for property '%s'.", printable(key)).
		Because("users who are limited to resource groups may change only %s", strings.Join(TenantKeys(), ", ")).
		Fix("Omit the property, or ask a cluster administrator to set it on the resource group.")
}
