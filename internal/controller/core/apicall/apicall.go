// Package apicall builds the standard entries (ApiCallRc) and errors of API responses, in LINSTOR's
// wording. Routes and domain logic both use it.
package apicall

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// NotFound returns the error for a missing object. object is its description from package describe.
func NotFound(code v1.Code, object string, refs ...string) *apierror.Error {
	f := apierror.New(code, "%s not found.", describe.Capitalize(object)).
		Because("the specified %s does not exist", object).
		Fix("Check the spelling, or create it first.")
	if code == v1.FailNotFoundNode {
		f = f.Fix("Check the spelling; 'node list' shows the nodes.")
	}
	for i := 0; i+1 < len(refs); i += 2 {
		f = f.Ref(refs[i], refs[i+1])
	}
	return f
}

// AlreadyExists returns the error for an object that already exists.
func AlreadyExists(code v1.Code, object string) *apierror.Error {
	return apierror.New(code, "%s already exists.", describe.Capitalize(object)).
		Because("an object with that name was created earlier").
		Fix("Use another name, or modify the existing object.")
}

// Created returns the response entry for a new object.
func Created(object, uuid string, refs ...string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.Created, Message: "New " + object + " created.",
		Details: describe.Capitalize(object) + " UUID is: " + uuid, ObjRefs: refMap(uuid, refs)}
}

// Modified returns the response entry for a modified object.
func Modified(object, uuid string, refs ...string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.Modified, Message: describe.Capitalize(object) + " modified.",
		Details: describe.Capitalize(object) + " UUID is: " + uuid, ObjRefs: refMap(uuid, refs)}
}

// Deleted returns the response entry for an object that was deleted or is being deleted.
func Deleted(object, uuid string, refs ...string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.Deleted, Message: describe.Capitalize(object) + " deleted.",
		Details: describe.Capitalize(object) + " UUID was: " + uuid, ObjRefs: refMap(uuid, refs)}
}

// NothingToDelete returns the warning for deleting an object that does not exist.
func NothingToDelete(object string, refs ...string) v1.ApiCallRc {
	return v1.ApiCallRc{
		RetCode: v1.WarnNotFound,
		Message: "The specified " + object + " does not exist; nothing was deleted.",
		ObjRefs: refMap("", refs),
	}
}

// Info returns an informational response entry.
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
