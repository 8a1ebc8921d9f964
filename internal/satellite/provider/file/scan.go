package file

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Scan inspects all pools with three commands (find, df and losetup), regardless of the number of volumes.
// Sidecars and the sizes of loop devices are read directly from files.
func (Provider) Scan(ctx context.Context, h hostio.Host, pools []provider.Pool) (provider.Observation, error) {
	obs := provider.Observation{
		Pools:   map[string]provider.PoolState{},
		Devices: map[string]map[string]provider.ObservedDevice{},
	}
	dirs := map[string]string{}
	var all []string
	for _, p := range pools {
		dir, err := dirOf(p)
		if err != nil {
			obs.Pools[p.Name] = provider.PoolState{Err: err}
			continue
		}
		dirs[p.Name], all = dir, append(all, dir)
	}
	slices.Sort(all)
	all = slices.Compact(all)
	if len(all) == 0 {
		return obs, nil
	}
	s := &scan{images: map[string]map[string]*scannedImage{}}
	if err := s.observe(ctx, h, all); err != nil {
		return provider.Observation{}, err
	}
	for _, p := range pools {
		if dir, valid := dirs[p.Name]; valid {
			obs.Pools[p.Name] = s.poolState(p, dir)
			obs.Devices[p.Name] = s.devices(p.Name, dir)
		}
	}
	return obs, nil
}

// scannedImage is one volume as found in its directory.
type scannedImage struct {
	image
	uuid           string
	allocatedBytes int64
	dev, ino       uint64
	// err is set if the state of the image or of one of its loop devices is unknown.
	err error
}

type scan struct {
	list  listing
	space map[string]fileSystem
	// mounts are the mount points of the node.
	mounts []string
	// images is keyed by directory and volume name.
	images map[string]map[string]*scannedImage
}

func (s *scan) observe(ctx context.Context, h hostio.Host, dirs []string) (err error) {
	// List the loop devices first. Holdfast detaches an image before it removes it, so the image of a loop device
	// that is still attached is in the directory listing that follows, unless another program deleted it.
	loops, err := listLoops(ctx, h)
	if err != nil {
		return err
	}
	slices.SortFunc(loops, func(a, b loopDevice) int { return strings.Compare(a.Name, b.Name) })
	inUse, err := loopsInUse(ctx, h)
	if err != nil {
		return err
	}
	if s.list, err = listDirectories(ctx, h, dirs); err != nil {
		return err
	}
	if s.space, err = measureSpace(ctx, h, dirs); err != nil {
		return err
	}
	if s.mounts, err = listMounts(ctx, h); err != nil {
		return err
	}
	for dir, entries := range s.list.entries {
		s.images[dir] = make(map[string]*scannedImage, len(entries)/2)
		if err := s.addEntries(ctx, h, dir, entries); err != nil {
			return err
		}
	}
	return s.addLoops(ctx, h, loops, inUse)
}

func (s *scan) imageAt(dir, name string) *scannedImage {
	f := s.images[dir][name]
	if f == nil {
		f = &scannedImage{}
		s.images[dir][name] = f
	}
	return f
}

func (s *scan) addEntries(ctx context.Context, h hostio.Host, dir string, entries []entry) error {
	for _, e := range entries {
		if name, ok := volumeOfSidecar(e.name); ok {
			if err := readSidecar(ctx, h, path.Join(dir, e.name), s, dir, name); err != nil {
				return err
			}
			continue
		}
		if name, ok := volumeOfImage(e.name); ok {
			f := s.imageAt(dir, name)
			f.FileType, f.Bytes, f.allocatedBytes, f.dev, f.ino = e.kind, e.bytes, e.allocatedBytes, e.dev, e.ino
			if e.unreadable {
				f.err = provider.UnparsableError("find", path.Join(dir, e.name))
			}
		}
	}
	return nil
}

func readSidecar(ctx context.Context, h hostio.Host, file string, s *scan, dir, name string) error {
	data, err := h.ReadFile(ctx, file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // It was removed after the listing.
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	f := s.imageAt(dir, name)
	var sc sidecar
	if err == nil {
		sc, err = parseSidecar(data)
	}
	if err != nil {
		f.SidecarProblem = err.Error()
		return nil
	}
	f.uuid, f.Phase, f.SizeKiB = sc.UUID, sc.Phase, sc.SizeKiB
	return nil
}

// addLoops assigns the loop devices to their images. It matches by inode, because the kernel reports a
// different path if the pool directory is a symbolic link. For a deleted file, only the path is left to
// match.
func (s *scan) addLoops(ctx context.Context, h hostio.Host, loops []loopDevice, inUse map[string]bool) error {
	type key struct{ dev, ino uint64 }
	byInode := map[key][]*scannedImage{}
	for _, images := range s.images {
		for _, f := range images {
			if f.FileType == "f" && f.err == nil {
				byInode[key{f.dev, f.ino}] = append(byInode[key{f.dev, f.ino}], f)
			}
		}
	}
	for _, l := range loops {
		owners := byInode[key{uint64(l.BackDev), uint64(l.BackIno)}]
		replaced := false
		if len(owners) == 0 || l.NoInode {
			owners, replaced = s.findByPath(l)
		}
		if len(owners) == 0 && l.NoInode {
			// It may be attached to any image under another path.
			return fmt.Errorf("cannot parse losetup output: the backing file of %s cannot be identified", l.Name)
		}
		if len(owners) == 0 {
			continue
		}
		a, err := inspectLoop(ctx, h, l, inUse)
		if err != nil {
			return err
		}
		if a == nil {
			continue
		}
		a.Deleted = replaced
		for _, f := range owners {
			f.Loops, f.err = append(f.Loops, *a), cmp.Or(f.err, a.Err)
		}
	}
	return nil
}

// findByPath finds the volume of a loop device by the path of its backing file. replaced reports that the
// path now refers to a different file, or to none.
func (s *scan) findByPath(l loopDevice) (owners []*scannedImage, replaced bool) {
	file, deleted := l.backingFile()
	images, inPool := s.images[path.Dir(file)]
	name, isImage := volumeOfImage(path.Base(file))
	if !inPool || !isImage {
		return nil, false
	}
	f := images[name]
	if f == nil {
		if !deleted {
			return nil, false // It was created and attached after the listing.
		}
		f = s.imageAt(path.Dir(file), name)
	}
	return []*scannedImage{f}, deleted || f.ino != uint64(l.BackIno)
}

func (s *scan) poolState(p provider.Pool, dir string) provider.PoolState {
	_, exists := s.list.entries[dir]
	problem := s.list.problems[dir]
	fsys, measured := s.space[dir]
	st := provider.PoolState{
		Space:          fsys.space,
		Identity:       mountOf(dir, s.mounts),
		FullCopyReason: noReflinkReason(fsys.kind),
		Notes: map[string]string{noteFileSystem: fsys.kind,
			noteFree: strconv.FormatInt(fsys.space.FreeKiB, 10)},
	}
	if !isThin(p) {
		st.Space.FreeKiB = maxVolumeKiB(fsys.space.FreeKiB)
	}
	switch {
	case s.mounts != nil && p.IdentityChanged(st.Identity):
		st.Err = notMountedError(p, dir, st.Identity)
	case exists && problem != "":
		st.Err = unreadableDirectoryError(p, dir, problem)
	case !exists:
		st.Err = missingDirectoryError(p, dir)
	case !measured:
		st.Err = unreadableDirectoryError(p, dir, "df did not report it")
	case !isThin(p) && !canPreallocate(fsys.kind):
		st.Err = noFallocateError(p, fsys.kind)
	}
	return st
}

func (s *scan) devices(pool, dir string) map[string]provider.ObservedDevice {
	out := make(map[string]provider.ObservedDevice, len(s.images[dir]))
	for name, f := range s.images[dir] {
		if f.err != nil {
			out[name] = provider.ObservedDevice{
				Pool:        pool,
				Name:        name,
				UUID:        f.uuid,
				UUIDUnknown: f.uuid == "",
				Err:         f.err,
			}
			continue
		}
		hasSidecar := f.uuid != "" || f.SidecarProblem != ""
		if f.FileType == "" && !hasSidecar && len(f.Loops) == 0 {
			continue
		}
		o := provider.ObservedDevice{
			Pool:         pool,
			Name:         name,
			UUID:         f.uuid,
			SizeKiB:      f.Bytes / 1024,
			AllocatedKiB: f.allocatedBytes / 1024,
			Private:      &f.image,
			UUIDUnknown:  f.SidecarProblem != "",
			Remnant:      f.isRemnant(),
		}
		if d := f.device(); d != nil {
			o.Path, o.SizeKiB = d.Device, d.SizeKiB
		}
		o.Open = f.openLoop() != nil
		if f.isUntagged() {
			o.Notes = map[string]string{provider.NoteUntagged: "true"}
		}
		out[name] = o
	}
	return out
}
