package model

// ExternalFile is a file that satellites install on behalf of the resources that request it.
type ExternalFile struct {
	Path    string
	UUID    string
	Content []byte
	// AltSuffixes lists the suffixes with which the file may exist instead of at Path itself.
	AltSuffixes []string `json:",omitempty"`
}

// putFile adds a file to its table. Unlike names, paths are case-sensitive.

func (w *World) putFile(f *ExternalFile) { w.Files.m.set(f.Path, f) }

// File returns the external file with the given path.
func (w *World) File(path string) (*ExternalFile, bool) {
	f, ok := w.Files.m.get(path).(*ExternalFile)
	return f, ok
}

// PutFile stores an external file.
func (tx *Tx) PutFile(f *ExternalFile) {
	tx.putFile(f)
	tx.record(kindFile, f.Path, f)
	tx.touched.Files = true
}

// DeleteFile removes an external file.
func (tx *Tx) DeleteFile(path string) {
	tx.Files.m.delete(path)
	tx.record(kindFile, path, nil)
	tx.touched.Files = true
}
