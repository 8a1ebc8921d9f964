package authn

import (
	"errors"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// ErrInvalidCredentials is returned by a Directory for a wrong user name or password.
var ErrInvalidCredentials = errors.New("invalid user name or password")

func directoryError(err error) error {
	if errors.Is(err, ErrInvalidCredentials) {
		return authz.Unauthenticated(ErrInvalidCredentials.Error()).
			Fix("Try again. If both are right, the user may not match ldap.search_filter; ask an administrator.")
	}
	return apierror.New(v1.FailAccessDeniedCommand, "Cannot verify your credentials.").
		Because("the LDAP server returned an error: %v", err).
		Fix("Try again, and check the [ldap] section of the controller's linstor.toml. " +
			"Its host must trust the LDAP server's CA. Tokens work without the LDAP server.").
		WithStatus(http.StatusServiceUnavailable).Wrap(err)
}
