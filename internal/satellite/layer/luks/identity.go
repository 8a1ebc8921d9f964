package luks

import (
	"context"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ layer.Identifier = Layer{}

// Identity implements layer.Identifier by returning the UUID in the LUKS2 header. LINSTOR uses the same name
// for the open container, so it is an error if that container is open with a different header.
func (l Layer) Identity(
	ctx context.Context, h hostio.Host, observed any, resource string, volume int, lower string,
) (string, error) {
	head, err := readHeader(ctx, h, lower)
	if err != nil {
		return "", err
	}
	apiErr := apierror.New(v1.FailUUIDVolume,
		"Cannot take over the encryption of volume %d of resource '%s' from LINSTOR.", volume, resource).
		Fix("Nothing was changed. Find out what is on the device before you use it.").Ref("RscDfn", resource)
	mappings, _ := observed.(scanResult)
	m, open := mappings[mappingName(resource, volume)]
	switch {
	case len(head.uuid) != 32:
		return "", apiErr.Because("%s has no readable LUKS header", lower)
	case head.version == "1":
		return "", apiErr.Because("%s has a LUKS1 header, but only LUKS2 is supported", lower)
	case open && m.uuid != head.uuid:
		return "", apiErr.Because("%s is open with a header other than the header on %s",
			mapperDir+mappingName(resource, volume), lower)
	}
	u := head.uuid
	return strings.Join([]string{u[:8], u[8:12], u[12:16], u[16:20], u[20:]}, "-"), nil
}
