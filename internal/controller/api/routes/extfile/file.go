// Package extfile is the API of external files, which satellites put in place with the resources
// that ask for them.
package extfile

import (
	"encoding/base64"
	"errors"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// maxContent is the largest file in bytes: databases take records up to some limit.
const maxContent = 1 << 20

// namespace holds the properties of a definition that ask for files.
const namespace = "files"

// Routes lists the calls of the object.
func Routes() []routes.Route {
	const path, placed = "/files/{file}", "/resource-definitions/{resource}/files/{file}"
	return []routes.Route{
		{Method: "GET", Path: "/files", Read: list},
		{Method: "GET", Path: path, Read: get},
		{Method: "PUT", Path: path, Mask: v1.MaskExternalFiles | v1.MaskModify, Body: routes.New[v1.ExternalFile], Write: modify, Files: true},
		{Method: "DELETE", Path: path, Mask: v1.MaskExternalFiles | v1.MaskDelete, Write: remove, Files: true},
		{Method: "POST", Path: placed, Mask: v1.MaskExternalFiles | v1.MaskModify, Write: deploy, Files: true},
		{Method: "DELETE", Path: placed, Mask: v1.MaskExternalFiles | v1.MaskModify, Write: undeploy, Files: true},
	}
}

func inline(path string) string { return "external file '" + path + "'" }

// wanted is the path that a call is about. Some clients leave out its first slash.
func wanted(r *routes.Request) string { return "/" + strings.TrimLeft(r.Param("file"), "/") }

func list(w *model.World, r *routes.Request) (any, error) {
	out := []v1.ExternalFile{}
	for f := range w.Files.All {
		out = append(out, shown(f, r.Bool("content", false)))
	}
	return routes.Page(r, out), nil
}

func shown(f *model.ExternalFile, content bool) v1.ExternalFile {
	out := v1.ExternalFile{Path: f.Path, AltSuffixes: f.AltSuffixes}
	if content {
		out.Content = base64.StdEncoding.EncodeToString(f.Content)
	}
	return out
}

// Find finds the file of a call.
func Find(w *model.World, path string) (*model.ExternalFile, error) {
	if f, ok := w.File(path); ok {
		return f, nil
	}
	return nil, apicall.NotFound(v1.FailNotFoundExternalFile, inline(path), "ExtFile", path)
}

func get(w *model.World, r *routes.Request) (any, error) {
	f, err := Find(w, wanted(r))
	if err != nil {
		return nil, err
	}
	return shown(f, true), nil
}

func modify(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in, path := r.Body.(*v1.ExternalFile), wanted(r)
	if f := name.CheckExternalFile(path); f != nil {
		return nil, f
	}
	content, err := decoded(in)
	if err != nil {
		return nil, err
	}
	for _, s := range in.AltSuffixes {
		if s == "" || strings.ContainsAny(s, "/\x00") || strings.Contains(s, "..") || len(s) > 64 {
			return nil, apierror.New(v1.FailInvalidExternalFile, "'%s' cannot be the ending of a file.", s).
				Because("an entry of field 'alt_suffixes' is empty, too long, or contains '/' or '..'").Fix("Use an ending such as .disabled.")
		}
	}
	next := &model.ExternalFile{Path: path, UUID: tx.NewUUID(), Content: content, AltSuffixes: in.AltSuffixes}
	if old, ok := tx.File(path); ok {
		next.UUID = old.UUID
		if in.AltSuffixes == nil {
			next.AltSuffixes = old.AltSuffixes
		}
		tx.PutFile(next)
		return []v1.ApiCallRc{apicall.Modified(inline(path), next.UUID, "ExtFile", path)}, nil
	}
	tx.PutFile(next)
	return []v1.ApiCallRc{apicall.Created(inline(path), next.UUID, "ExtFile", path)}, nil
}

func decoded(in *v1.ExternalFile) ([]byte, error) {
	bad := func(why string) error {
		return apierror.New(v1.FailInvalidExternalFile, "The content of the file cannot be taken.").Because("%s", why).
			Fix("Send it in base64, at most 1 MiB.")
	}
	if in.Content == "" {
		return nil, bad("field 'content' is missing")
	}
	content, err := base64.StdEncoding.DecodeString(in.Content)
	if corrupt := base64.CorruptInputError(0); errors.As(err, &corrupt) {
		return nil, bad("field 'content' is no base64")
	}
	if len(content) > maxContent {
		return nil, bad("field 'content' is larger than 1 MiB")
	}
	return content, err
}

// remove deletes a file, also on the nodes.
func remove(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	path := wanted(r)
	f, ok := tx.File(path)
	if !ok {
		return []v1.ApiCallRc{apicall.Missing(inline(path), "ExtFile", path)}, nil
	}
	tx.DeleteFile(path)
	for d := range tx.Definitions.All {
		if asks(d, path) {
			without(tx, d, path)
		}
	}
	return []v1.ApiCallRc{apicall.Deleted(inline(path), f.UUID, "ExtFile", path)}, nil
}

func deploy(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	d, err := resourcedefinition.Find(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	f, err := Find(tx.World, wanted(r))
	if err != nil {
		return nil, err
	}
	if !asks(d, f.Path) {
		next := *d
		next.Props = with(d.Props, namespace+f.Path)
		tx.PutDefinition(&next)
	}
	return []v1.ApiCallRc{{RetCode: v1.Modified, Message: "The " + inline(f.Path) + " goes with " + describe.DefinitionName(d.Name) + ".",
		ObjRefs: map[string]string{"RscDfn": d.Name, "ExtFile": f.Path}}}, nil
}

func undeploy(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	d, err := resourcedefinition.Find(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	path := wanted(r)
	if !asks(d, path) {
		return []v1.ApiCallRc{{RetCode: v1.WarnNoEffect, Message: "The " + inline(path) + " does not go with " + describe.DefinitionName(d.Name) + "; nothing was changed.",
			ObjRefs: map[string]string{"RscDfn": d.Name, "ExtFile": path}}}, nil
	}
	without(tx, d, path)
	return []v1.ApiCallRc{{RetCode: v1.Modified, Message: "The " + inline(path) + " no longer goes with " + describe.DefinitionName(d.Name) + ".",
		ObjRefs: map[string]string{"RscDfn": d.Name, "ExtFile": path}}}, nil
}

func with(props map[string]string, key string) map[string]string {
	out := map[string]string{key: "True"}
	for k, v := range props {
		if k != key {
			out[k] = v
		}
	}
	return out
}

func without(tx *model.Tx, d *model.Definition, path string) {
	next := *d
	next.Props = with(d.Props, namespace+path)
	delete(next.Props, namespace+path)
	tx.PutDefinition(&next)
}

func asks(d *model.Definition, path string) bool {
	return strings.EqualFold(d.Props[namespace+path], "true")
}

// On are the files that each node shall have, by its key: those that go with its resources.
func On(w *model.World) map[string][]link.ExternalFile {
	out := map[string][]link.ExternalFile{}
	for f := range w.Files.All {
		nodes := map[string]bool{}
		for d := range w.Definitions.All {
			if !asks(d, f.Path) {
				continue
			}
			for r := range w.Resources.Under(d.Name) {
				nodes[model.Key(r.Node)] = true
			}
		}
		for n := range nodes {
			out[n] = append(out[n], Wire(f))
		}
	}
	return out
}

// Wire is a file as satellites are told of it.
func Wire(f *model.ExternalFile) link.ExternalFile {
	return link.ExternalFile{Path: f.Path, AltSuffixes: f.AltSuffixes, Content: f.Content}
}
