package model

// ExternalFile is a file that satellites put in place with the resources that ask for it.
type ExternalFile struct {
	Path    string
	UUID    string
	Content []byte
	// AltSuffixes are endings with which the file may be there instead.
	AltSuffixes []string `json:",omitempty"`
}

// Paths are compared with case, unlike names.

func (w *World) putFile(f *ExternalFile) { w.Files.m.Set(f.Path, f) }

// File finds an external file by its path.
func (w *World) File(path string) (*ExternalFile, bool) {
	v, ok := w.Files.m.Get(path)
	return object[ExternalFile](v), ok
}

// PutFile stores an external file.
func (tx *Tx) PutFile(f *ExternalFile) {
	tx.putFile(f)
	tx.record(kindFile, f.Path, f)
}

// DeleteFile removes an external file.
func (tx *Tx) DeleteFile(path string) {
	tx.Files.m.Delete(path)
	tx.record(kindFile, path, nil)
}
