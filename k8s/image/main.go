// Command image makes container images without a container engine: from static programs,
// and from tools of this machine with the libraries that they need.
//
//	go run ./image -bin ../bin -out ../dist/images -tag dev [IMAGE...]
//	go run ./image -name localhost/app:1 -out ../dist/images PROGRAM [FILE...]
//
// The second form takes any program, with files of this machine that it needs.
//
// The files can be read by 'ctr images import', 'podman load' and 'docker load', and are
// the same for the same content.
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

func main() {
	bin := flag.String("bin", "bin", "folder with the programs")
	out := flag.String("out", "dist/images", "folder for the images")
	tag := flag.String("tag", "dev", "tag of the images")
	arch := flag.String("arch", "amd64", "architecture of the programs")
	name := flag.String("name", "", "name of an image of one static program")
	flag.Parse()
	err := os.MkdirAll(*out, 0o755)
	switch {
	case err != nil:
	case *name != "":
		err = single(*name, *out, *arch, flag.Args())
	default:
		err = build(*bin, *out, *tag, *arch, flag.Args())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

func build(bin, out, tag, arch string, only []string) error {
	for _, i := range images() {
		if len(only) > 0 && !slices.Contains(only, i.name) {
			continue
		}
		root, missing, err := i.content(bin)
		if err != nil {
			return fmt.Errorf("%s: %w", i.name, err)
		}
		path := filepath.Join(out, i.name+".tar")
		if err := write(path, i.name+":"+tag, arch, i.entry(), root); err != nil {
			return fmt.Errorf("%s: %w", i.name, err)
		}
		fmt.Println(path)
		if len(missing) > 0 {
			fmt.Fprintf(os.Stderr, "image: %s is without %v, which this machine has not got\n", i.name, missing)
		}
	}
	return nil
}

// single makes an image of the first path, a program, and of the files at the other paths.
func single(name, out, arch string, paths []string) error {
	if len(paths) == 0 {
		return fmt.Errorf("name a program for the image %s", name)
	}
	f, err := read(paths[0])
	if err != nil {
		return err
	}
	entry := "/usr/bin/" + filepath.Base(paths[0])
	root := map[string]file{entry: f}
	for _, p := range paths[1:] {
		if root[p], err = read(p); err != nil {
			return err
		}
	}
	path := filepath.Join(out, filepath.Base(paths[0])+".tar")
	if err := write(path, name, arch, entry, root); err != nil {
		return err
	}
	fmt.Println(path)
	return nil
}
