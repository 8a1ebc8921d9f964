package authn

import (
	"errors"
	"net/http"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authz"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// ErrRefused is the directory's answer to a wrong name or password.
var ErrRefused = errors.New("the user name or the password is wrong")

func refusal(err error) error {
	if errors.Is(err, ErrRefused) {
		return authz.Unknown(ErrRefused.Error())
	}
	return apierror.New(v1.FailAccessDeniedCommand, "It could not be found out who you are.").Because("the directory of users: %v", err).
		Fix("Try again; see the section [ldap] of the controller's linstor.toml. A token works without the directory.").
		WithStatus(http.StatusServiceUnavailable).Wrap(err)
}
