// Package apicall builds the standard entries (ApiCallRc) and errors of API responses, in LINSTOR's
// wording. Routes and domain logic both use it.
package apicall

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// NotFound is the fault for a missing object.
func NotFound(code v1.Code, inline string, refs ...string) *apierror.Fault {
	f := apierror.New(code, "%s not found.", describe.Capitalize(inline)).
		Because("the specified %s does not exist", inline).
		Fix("Check the spelling, or create it first.")
	for i := 0; i+1 < len(refs); i += 2 {
		f = f.Ref(refs[i], refs[i+1])
	}
	return f
}

// Exists is the fault for an object that is already there.
func Exists(code v1.Code, inline string) *apierror.Fault {
	return apierror.New(code, "%s already exists.", describe.Capitalize(inline)).
		Because("an object of that name was created before").
		Fix("Use another name, or modify the existing object.")
}

// Created is the answer for a new object.
func Created(inline, uuid string, refs ...string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.Created, Message: "New " + inline + " created.",
		Details: describe.Capitalize(inline) + " UUID is: " + uuid, ObjRefs: refMap(uuid, refs)}
}

// Modified is the answer for a changed object.
func Modified(inline, uuid string, refs ...string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.Modified, Message: describe.Capitalize(inline) + " modified.",
		Details: describe.Capitalize(inline) + " UUID is: " + uuid, ObjRefs: refMap(uuid, refs)}
}

// Deleted is the answer for an object that is gone or on its way.
func Deleted(inline, uuid string, refs ...string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.Deleted, Message: describe.Capitalize(inline) + " deleted.",
		Details: describe.Capitalize(inline) + " UUID was: " + uuid, ObjRefs: refMap(uuid, refs)}
}

// Missing is the warning for deleting what is not there.
func Missing(inline string, refs ...string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.WarnNotFound, Message: "The specified " + inline + " does not exist; nothing was deleted.",
		ObjRefs: refMap("", refs)}
}

// Info is an answer that only tells something.
func Info(code v1.Code, message string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: code, Message: message}
}

func refMap(uuid string, refs []string) map[string]string {
	m := map[string]string{}
	if uuid != "" {
		m["UUID"] = uuid
	}
	for i := 0; i+1 < len(refs); i += 2 {
		m[refs[i]] = refs[i+1]
	}
	if len(m) == 0 {
		return nil
	}
	return m
}
