// Package settings implements the endpoints for external files, which satellites deploy together with the
// resources that reference them.
package settings

import (
	"encoding/base64"
	"errors"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// maxContentBytes is the maximum file size. Databases limit the size of a record.
const maxContentBytes = 1 << 20

// FileRoutes returns the external file endpoints.
func FileRoutes() []route.Route {
	const path, deployPath = "/files/{file}", "/resource-definitions/{resource}/files/{file}"
	return []route.Route{
		{Method: "GET", Path: "/files", Read: listFiles},
		{Method: "GET", Path: path, Read: getFile},
		{
			Method:       "PUT",
			Path:         path,
			Mask:         v1.MaskExternalFiles | v1.MaskModify,
			Body:         route.New[v1.ExternalFile],
			MaxBodyBytes: 2 * maxContentBytes, // the content is in base64
			Write:        modifyFile,
			ChangesFiles: true,
		},
		{Method: "DELETE", Path: path, Mask: v1.MaskExternalFiles | v1.MaskDelete, Write: removeFile, ChangesFiles: true},
		{
			Method:       "POST",
			Path:         deployPath,
			Mask:         v1.MaskExternalFiles | v1.MaskModify,
			Write:        deploy,
			ChangesFiles: true,
		},
		{
			Method:       "DELETE",
			Path:         deployPath,
			Mask:         v1.MaskExternalFiles | v1.MaskModify,
			Write:        undeploy,
			ChangesFiles: true,
		},
	}
}

func fileName(path string) string { return "external file '" + path + "'" }

// filePath returns the file path in a request. Some clients omit the leading slash.
func filePath(r *route.Request) string { return "/" + strings.TrimLeft(r.Param("file"), "/") }

func listFiles(w *model.World, r *route.Request) (any, error) {
	out := []v1.ExternalFile{}
	for f := range w.Files.All {
		out = append(out, renderFile(f, r.Bool("content", false)))
	}
	return route.Page(r, out), nil
}

func renderFile(f *model.ExternalFile, withContent bool) v1.ExternalFile {
	out := v1.ExternalFile{Path: f.Path, AltSuffixes: f.AltSuffixes}
	if withContent {
		out.Content = base64.StdEncoding.EncodeToString(f.Content)
	}
	return out
}

// FindFile returns the external file with the given path, or a not-found error.
func FindFile(w *model.World, path string) (*model.ExternalFile, error) {
	if f, ok := w.File(path); ok {
		return f, nil
	}
	return nil, apicall.NotFound(v1.FailNotFoundExternalFile, fileName(path), "ExtFile", path)
}

func getFile(w *model.World, r *route.Request) (any, error) {
	f, err := FindFile(w, filePath(r))
	if err != nil {
		return nil, err
	}
	return renderFile(f, true), nil
}

func modifyFile(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	in, path := r.Body.(*v1.ExternalFile), filePath(r)
	if f := name.CheckExternalFile(path); f != nil {
		return nil, f
	}
	content, err := decodeContent(in)
	if err != nil {
		return nil, err
	}
	for _, s := range in.AltSuffixes {
		escapes := strings.ContainsAny(s, "/\x00") || strings.Contains(s, "..")
		if s == "" || escapes || len(s) > 64 {
			return nil, apierror.New(v1.FailInvalidExternalFile, "'%s' is not a valid file suffix.", s).
				Because("an entry of field 'alt_suffixes' is empty, too long, or contains '/' or '..'").
				Fix("Use a suffix such as .disabled.")
		}
	}
	next := &model.ExternalFile{Path: path, UUID: tx.NewUUID(), Content: content, AltSuffixes: in.AltSuffixes}
	if old, ok := tx.File(path); ok {
		next.UUID = old.UUID
		if in.AltSuffixes == nil {
			next.AltSuffixes = old.AltSuffixes
		}
		tx.PutFile(next)
		return []v1.ApiCallRc{apicall.Modified(fileName(path), next.UUID, "ExtFile", path)}, nil
	}
	tx.PutFile(next)
	return []v1.ApiCallRc{apicall.Created(fileName(path), next.UUID, "ExtFile", path)}, nil
}

func decodeContent(in *v1.ExternalFile) ([]byte, error) {
	invalid := func(cause string) error {
		return apierror.New(v1.FailInvalidExternalFile, "The file content is not valid.").Because("%s", cause).
			Fix("Send at most 1 MiB, encoded in base64.")
	}
	if in.Content == "" {
		return nil, invalid("field 'content' is missing")
	}
	content, err := base64.StdEncoding.DecodeString(in.Content)
	if corrupt := base64.CorruptInputError(0); errors.As(err, &corrupt) {
		return nil, invalid("field 'content' is not valid base64")
	}
	if len(content) > maxContentBytes {
		return nil, invalid("field 'content' is larger than 1 MiB")
	}
	return content, err
}

// removeFile deletes a file, including its deployed copies on the nodes.
func removeFile(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	path := filePath(r)
	f, ok := tx.File(path)
	if !ok {
		return []v1.ApiCallRc{apicall.NothingToDelete(fileName(path), "ExtFile", path)}, nil
	}
	tx.DeleteFile(path)
	for d := range tx.Definitions.All {
		if desired.ReferencesFile(d, path) {
			removeReference(tx, d, path)
		}
	}
	return []v1.ApiCallRc{apicall.Deleted(fileName(path), f.UUID, "ExtFile", path)}, nil
}

func deploy(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	d, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	f, err := FindFile(tx.World, filePath(r))
	if err != nil {
		return nil, err
	}
	if !desired.ReferencesFile(d, f.Path) {
		next := *d
		next.Props = withTrueProp(d.Props, desired.FileNamespace+f.Path)
		tx.PutDefinition(&next)
	}
	return []v1.ApiCallRc{{
		RetCode: v1.Modified,
		Message: "The " + fileName(f.Path) + " is now deployed with " + describe.DefinitionName(d.Name) + ".",
		ObjRefs: map[string]string{"RscDfn": d.Name, "ExtFile": f.Path},
	}}, nil
}

func undeploy(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	d, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	path := filePath(r)
	if !desired.ReferencesFile(d, path) {
		return []v1.ApiCallRc{{
			RetCode: v1.WarnNoEffect,
			Message: "The " + fileName(path) + " is not deployed with " + describe.DefinitionName(d.Name) +
				"; nothing was changed.",
			ObjRefs: map[string]string{"RscDfn": d.Name, "ExtFile": path},
		}}, nil
	}
	removeReference(tx, d, path)
	return []v1.ApiCallRc{{
		RetCode: v1.Modified,
		Message: "The " + fileName(path) + " is no longer deployed with " + describe.DefinitionName(d.Name) + ".",
		ObjRefs: map[string]string{"RscDfn": d.Name, "ExtFile": path},
	}}, nil
}

func withTrueProp(props map[string]string, key string) map[string]string {
	out := map[string]string{key: "True"}
	for k, v := range props {
		if k != key {
			out[k] = v
		}
	}
	return out
}

func removeReference(tx *model.Tx, d *model.Definition, path string) {
	next := *d
	next.Props = withTrueProp(d.Props, desired.FileNamespace+path)
	delete(next.Props, desired.FileNamespace+path)
	tx.PutDefinition(&next)
}
