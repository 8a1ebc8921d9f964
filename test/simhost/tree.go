package simhost

import (
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"
)

// blockBytes is the allocation unit of files.
const blockBytes = 4096

// FileSystem describes a file system that a test mounts.
type FileSystem struct {
	Type          string
	CapacityBytes int64
	// Reflink is set if cp --reflink=always is supported.
	Reflink bool
	// NoFallocate makes fallocate fail as on NFS or ZFS.
	NoFallocate bool
	// NoDirectIO makes losetup --direct-io=on fail as on some file systems.
	NoDirectIO bool
}

type fileSystem struct {
	FileSystem
	dir  string
	dev  uint64
	used int64
}

func (f *fileSystem) free() int64 { return f.CapacityBytes - f.used }

// inode is a file, directory or symbolic link.
type inode struct {
	ino   uint64
	kind  byte // f, d or l as find prints it
	fs    *fileSystem
	data  []byte
	size  int64
	alloc int64
	// charged is the part of alloc that counts against the file system. The blocks of a reflink copy are
	// allocated but use no space.
	charged int64
	nlink   int
	// opens counts loop devices, which keep a deleted file alive.
	opens   int
	content *Content
}

// tree holds the files of a machine. Each directory is a map of its entries, so the cost of a lookup or a
// listing does not depend on other directories.
type tree struct {
	dirs      map[string]map[string]*inode
	dirInodes map[string]*inode // the directories' own inodes
	mounted   map[string]*fileSystem
	nextIno   uint64
	unsynced  []unsyncedChange
	// full makes every file system appear full during the current operation.
	full bool
}

// unsyncedChange is a change that a power loss may undo.
type unsyncedChange struct {
	node *inode
	undo func()
}

func newTree() *tree {
	return &tree{dirs: map[string]map[string]*inode{}, dirInodes: map[string]*inode{},
		mounted: map[string]*fileSystem{}, nextIno: 1000}
}

func (t *tree) mount(dir string, f FileSystem) {
	t.mounted[dir] = &fileSystem{FileSystem: f, dir: dir, dev: 64768 + uint64(len(t.mounted))}
	t.mkdirAll(dir)
	t.dirInodes[dir].fs = t.mounted[dir]
}

// fsOf returns the file system that contains a path.
func (t *tree) fsOf(p string) *fileSystem {
	for {
		if f, found := t.mounted[p]; found {
			return f
		}
		if p == "/" || p == "." {
			return nil
		}
		p = path.Dir(p)
	}
}

func (t *tree) newNode(p string, kind byte) *inode {
	t.nextIno++
	return &inode{ino: t.nextIno, kind: kind, fs: t.fsOf(p), nlink: 1, content: newContent()}
}

func (t *tree) mkdirAll(p string) {
	p = path.Clean(p)
	if t.dirs[p] != nil {
		return
	}
	node := t.newNode(p, 'd')
	if p != "/" {
		t.mkdirAll(path.Dir(p))
		t.dirs[path.Dir(p)][path.Base(p)] = node
	}
	node.size, node.alloc = blockBytes, blockBytes
	t.dirs[p], t.dirInodes[p] = map[string]*inode{}, node
}

// rmdir removes a directory and its contents.
func (t *tree) rmdir(p string) {
	for dir := range t.dirs {
		if dir == p || strings.HasPrefix(dir, p+"/") {
			for name := range t.dirs[dir] {
				t.unlink(path.Join(dir, name))
			}
			delete(t.dirs, dir)
			delete(t.dirInodes, dir)
		}
	}
	delete(t.dirs[path.Dir(p)], path.Base(p))
}

// at returns the inode at a path, or nil. It does not follow links.
func (t *tree) at(p string) *inode {
	p = path.Clean(p)
	if n := t.dirInodes[p]; n != nil {
		return n
	}
	return t.dirs[path.Dir(p)][path.Base(p)]
}

// names returns the sorted entries of a directory.
func (t *tree) names(dir string) []string { return slices.Sorted(maps.Keys(t.dirs[dir])) }

// link adds a directory entry for a node.
func (t *tree) link(p string, node *inode) error {
	dir, base := path.Dir(path.Clean(p)), path.Base(p)
	if t.dirs[dir] == nil {
		return syscall.ENOENT
	}
	if t.at(p) != nil {
		return syscall.EEXIST
	}
	t.dirs[dir][base] = node
	return nil
}

// unlink removes a directory entry. The space is freed once the file has no links and is not open.
func (t *tree) unlink(p string) {
	dir, base := path.Dir(path.Clean(p)), path.Base(p)
	node := t.dirs[dir][base]
	if node == nil {
		return
	}
	delete(t.dirs[dir], base)
	node.nlink--
	t.release(node)
}

func (t *tree) release(node *inode) {
	if node.nlink > 0 || node.opens > 0 {
		return
	}
	node.fs.used -= node.charged
	node.alloc, node.charged = 0, 0
}

// setAlloc sets the allocated size of a file. It fails if there is not enough free space.
func (t *tree) setAlloc(node *inode, bytes int64) error {
	bytes = (bytes + blockBytes - 1) / blockBytes * blockBytes
	grow := bytes - node.alloc
	if grow > 0 && (t.full || grow > node.fs.free()) {
		return syscall.ENOSPC
	}
	charged := max(node.charged+grow, 0)
	node.fs.used += charged - node.charged
	node.alloc, node.charged = node.alloc+grow, charged
	return nil
}

// addUnsynced records how to undo an unsynced change of a node.
func (t *tree) addUnsynced(node *inode, undo func()) {
	t.unsynced = append(t.unsynced, unsyncedChange{node, undo})
}

// sync makes all changes of a node durable and reports whether there were any.
func (t *tree) sync(node *inode) (changed bool) {
	n := len(t.unsynced)
	t.unsynced = slices.DeleteFunc(t.unsynced, func(u unsyncedChange) bool { return u.node == node })
	return len(t.unsynced) != n
}

// loseUnsynced undoes the latest n unsynced changes, or all of them if n is -1.
func (t *tree) loseUnsynced(n int) {
	if n < 0 || n > len(t.unsynced) {
		n = len(t.unsynced)
	}
	for i := len(t.unsynced) - 1; i >= len(t.unsynced)-n; i-- {
		if u := t.unsynced[i]; u.node.nlink > 0 {
			u.undo()
		}
	}
	t.unsynced = nil
}
