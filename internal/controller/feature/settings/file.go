package settings

import (
	"encoding/base64"
	"errors"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// maxContentBytes is the maximum file size. Databases limit the size of a record.
const maxContentBytes = 1 << 20

func fileRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/files", listFiles, route.Spec{
			Access: authz.Readers, Query: "content offset limit",
			Summary: "List external files.",
		}),
		route.Read("GET /v1/files/{file}", getFile, route.Spec{
			Name: "File.Get", Access: authz.Administrators,
			Summary: "Get an external file with its content.",
		}),
		route.Write("PUT /v1/files/{file}", modifyFile, route.Spec{
			Name: "File.Modify", Access: authz.Administrators, Mask: v1.MaskExternalFiles | v1.MaskModify,
			MaxBodyBytes: 2 * maxContentBytes, ChangesFiles: true,
			Summary: "Create or replace an external file.",
		}),
		route.Command("DELETE /v1/files/{file}", removeFile, route.Spec{
			Name: "File.Delete", Access: authz.Administrators, Mask: v1.MaskExternalFiles | v1.MaskDelete,
			ChangesFiles: true,
			Summary:      "Delete an external file.",
		}),
		route.Command("POST /v1/resource-definitions/{resource}/files/{file}", deploy, route.Spec{
			Name: "ResourceDefinition.DeployFile", Access: authz.Administrators,
			Mask: v1.MaskExternalFiles | v1.MaskModify, ChangesFiles: true,
			Summary: "Deploy a file to the nodes of a resource.",
		}),
		route.Command("DELETE /v1/resource-definitions/{resource}/files/{file}", undeploy, route.Spec{
			Name: "ResourceDefinition.UndeployFile", Access: authz.Administrators,
			Mask: v1.MaskExternalFiles | v1.MaskModify, ChangesFiles: true,
			Summary: "Stop deploying a file with a resource.",
		}),
	}
}

func fileName(path string) string { return "external file '" + path + "'" }

// FilePath returns the file path in a request. Some clients omit the leading slash.
func FilePath(r *route.Request) string { return "/" + strings.TrimLeft(r.Param("file"), "/") }

func listFiles(w *model.World, r *route.Request) ([]v1.ExternalFile, error) {
	withContent := r.Bool("content", false)
	if withContent {
		// That is equivalent to reading each file, and the files may contain passwords.
		if err := authz.Authorize(r.Caller, authz.Rule{Access: authz.Administrators}); err != nil {
			return nil, err
		}
	}
	out := []v1.ExternalFile{}
	for f := range w.Files.All {
		out = append(out, renderFile(f, withContent))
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

func getFile(w *model.World, r *route.Request) (v1.ExternalFile, error) {
	f, err := FindFile(w, FilePath(r))
	if err != nil {
		return v1.ExternalFile{}, err
	}
	return renderFile(f, true), nil
}

func modifyFile(tx *model.Tx, r *route.Request, in *v1.ExternalFile) ([]v1.ApiCallRc, error) {
	path := FilePath(r)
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
	path := FilePath(r)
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
	f, err := FindFile(tx.World, FilePath(r))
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
	path := FilePath(r)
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
