package luks

import (
	"context"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ layer.Identifier = Layer{}

// Identity implements layer.Identifier: it is the one in the LUKS2 header. The name of the open
// container is the same under LINSTOR; one with another header below it is a fault.
func (l Layer) Identity(ctx context.Context, h hostio.Host, observed any, resource string, volume int, lower string) (string, error) {
	head, err := look(ctx, h, lower)
	if err != nil {
		return "", err
	}
	refuse := apierror.New(v1.FailUUIDVolume, "The encryption of volume %d of resource '%s' cannot be taken over from LINSTOR.", volume, resource).
		Fix("Nothing was changed. Find out what is on the device before anything else is done with it.").Ref("RscDfn", resource)
	seen, _ := observed.(scanned)
	m, open := seen[mappingName(resource, volume)]
	switch {
	case len(head.uuid) != 32:
		return "", refuse.Because("%s has no LUKS header that can be read", lower)
	case head.version == "1":
		return "", refuse.Because("the header on %s is of LUKS1, and only LUKS2 is known", lower)
	case open && m.uuid != head.uuid:
		return "", refuse.Because("%s is open with another header than that on %s", mapperDir+mappingName(resource, volume), lower)
	}
	u := head.uuid
	return strings.Join([]string{u[:8], u[8:12], u[12:16], u[16:20], u[20:]}, "-"), nil
}
