package desired

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/nodetoken"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// FileNamespace is the namespace of the resource definition properties that reference external files.
const FileNamespace = "files"

// ReferencesFile reports whether an external file is deployed with a resource.
func ReferencesFile(d *model.Definition, path string) bool {
	return strings.EqualFold(d.Props[FileNamespace+path], "true")
}

// Files returns the instruction for the external files that the resources of a node reference, its token and its
// certificates.
func Files(w *model.World, node string) (out link.FilesRequest) {
	for f := range w.Files.All {
		for r := range w.ResourcesOn(node) {
			if d, ok := w.Definitions.Get(r.Definition); ok && ReferencesFile(d, f.Path) {
				out.Files = append(out.Files, File(f))
				break
			}
		}
	}
	out.Token, out.TLS = nodetoken.Instruction(w, node), nodeTLS(w, node)
	data, _ := json.Marshal(out) // marshaling plain data cannot fail
	out.Fingerprint = fmt.Sprintf("%x", sha256.Sum256(data))
	// A target's file may have been an external file before it was adopted. Removing it would stop the target.
	for t := range w.Targets.All {
		out.TransferredPaths = append(out.TransferredPaths, gatewayconf.Path(t))
	}
	return out
}

// File converts an external file to the form that is sent to satellites.
func File(f *model.ExternalFile) link.ExternalFile {
	return link.ExternalFile{Path: f.Path, AltSuffixes: f.AltSuffixes, Content: f.Content}
}
