package page

import v1 "github.com/holdfast-storage/holdfast/api/v1"

// LoginPage is shown when the API denies access or the user wants to log in.
type LoginPage struct {
	Errors []v1.ApiCallRc
	// Notice says why the user must log in again.
	Notice string
	// Login shows the login form. Passwords means that it also accepts a user name and password.
	Login, Passwords bool
	// Next is the URL to continue at after the login.
	Next string
}
