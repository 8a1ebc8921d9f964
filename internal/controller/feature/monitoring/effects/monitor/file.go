package monitor

import (
	"encoding/gob"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/klauspost/compress/s2"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/iostats"
)

// fileName changes with the layout of iostats.Series.
const fileName = "io-history-2.bin"

// errNotLoaded prevents an incomplete history from replacing a complete one.
var errNotLoaded = errors.New("the history has not been loaded")

// entry is a record of the file. The first has the events and the memory, and each of the others a series.
type entry struct {
	Events []v1.ClusterEvent
	Memory memory
	Key    string
	Series *iostats.Series
}

// Save writes the history to its file.
func (m *Monitor) Save() {
	if m.cfg.Dir == "" || !m.isLoaded.Load() {
		return
	}
	if err := replaceFile(m.cfg.Dir, ".tmp", m.Export); err != nil {
		m.cfg.Log.Warn("cannot save the I/O history; a restart will lose it", "err", err)
	}
}

// Export writes the history and the events in the format of the file. A slow writer does not delay the sampling.
func (m *Monitor) Export(w io.Writer) error {
	if !m.isLoaded.Load() {
		return errNotLoaded
	}
	m.mu.Lock()
	first, series := entry{Events: slices.Clone(m.events), Memory: m.memory}, m.series
	m.mu.Unlock()
	z := s2.NewWriter(w, s2.WriterConcurrency(1))
	encoder := gob.NewEncoder(z)
	err := encoder.Encode(first)
	var snapshot iostats.Series
	for key, s := range series {
		if err != nil {
			break
		}
		m.mu.Lock()
		snapshot = *s
		m.mu.Unlock()
		err = encoder.Encode(entry{Key: key, Series: &snapshot})
	}
	return errors.Join(err, z.Close())
}

// Import stores the output of another controller's Export in dir, where the next Monitor will load it. It returns the
// size in bytes. If reading fails, the previous file remains.
func Import(dir string, r io.Reader) (size int64, err error) {
	err = replaceFile(dir, ".import", func(w io.Writer) (err error) {
		size, err = io.Copy(w, r)
		return err
	})
	return size, err
}

// replaceFile does not call fsync, which could stall a database on the same disk. The format has checksums.
func replaceFile(dir, tempSuffix string, write func(io.Writer) error) error {
	path := filepath.Join(dir, fileName)
	f, err := os.OpenFile(path+tempSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err = errors.Join(write(f), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name())
	}
	return err
}

// load keeps the entries before the first damage.
func (m *Monitor) load() {
	defer m.isLoaded.Store(true)
	if m.cfg.Dir == "" {
		return
	}
	f, err := os.Open(filepath.Join(m.cfg.Dir, fileName))
	if err == nil {
		defer f.Close()
	}
	for decoder := gob.NewDecoder(s2.NewReader(f)); err == nil; {
		var e entry
		if err = decoder.Decode(&e); err == nil {
			m.restore(e)
		}
	}
	if !errors.Is(err, io.EOF) && !errors.Is(err, fs.ErrNotExist) {
		m.cfg.Log.Warn("cannot read all of the I/O history", "err", err)
	}
}

func (m *Monitor) restore(e entry) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e.Series != nil {
		m.series[e.Key] = e.Series
		return
	}
	m.events, m.memory = e.Events, e.Memory
}
