package identity

import (
	"errors"
	"fmt"
	"os"
)

// CheckHost ensures that the satellite with a state directory has the wanted fingerprint, so that a device path from
// the controller refers to this host. A host in another cluster may have the same name, and another volume at the
// same path. A satellite without TLS has no fingerprint.
func CheckHost(stateDir, want string) error {
	if want == "" {
		return nil
	}
	status, err := ReadStatus(stateDir)
	switch {
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("%w; run the command as root", err)
	case err == nil && status.Identity == "":
		return fmt.Errorf("%s is not the state directory of this host's satellite; "+
			"set HOLDFAST_SATELLITE_STATE_DIRECTORY", stateDir)
	case err == nil && status.Identity != want:
		return errors.New("the cluster's node with this host name is another host; " +
			"check that the command uses this host's controller")
	}
	return err
}
