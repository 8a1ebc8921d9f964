package page

import "github.com/holdfast-storage/holdfast/api/v1"

// Refused is the page for those whom the API does not answer.
type Refused struct {
	Why []v1.ApiCallRc
	// Login asks for a token; Names tells that a name with its password does as well.
	Login, Names bool
	// Next is where to go on afterwards.
	Next string
}
