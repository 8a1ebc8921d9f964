// Command image builds Holdfast's container images from Debian packages, without a container engine, and
// pushes them to a registry.
//
//	image build -bin DIR -out DIR [-tag TAG] [-arch amd64,arm64] [IMAGE...]
//	image push -to REGISTRY ARCHIVE...
//	image wrap -name NAME:TAG -out DIR [-base TAR] BINARY [FILE...]
//
// The build command reads the binaries from one subdirectory of -bin per architecture. The wrap command
// builds an image from one static binary, for tests. The archives are OCI image layouts, which 'ctr images
// import', 'podman load' and 'docker load' read.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"strings"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	usage := errors.New("usage: image build|push|wrap [-h]")
	if len(args) == 0 {
		return usage
	}
	flags := flag.NewFlagSet(args[0], flag.ExitOnError)
	parse := func() []string {
		_ = flags.Parse(args[1:]) // exits on errors
		return flags.Args()
	}
	switch args[0] {
	case "build":
		var b builder
		flags.StringVar(&b.binDir, "bin", "bin", "directory with a subdirectory of binaries for each architecture")
		flags.StringVar(&b.outDir, "out", "dist/images", "directory for the archives")
		flags.StringVar(&b.tag, "tag", "dev", "tag of the images")
		flags.StringVar(&b.cacheDir, "cache", ".cache/images",
			"directory for the Debian layers; delete it to get updates")
		flags.StringVar(&b.mirror, "mirror", "http://deb.debian.org", "Debian mirror")
		flags.StringVar(&b.extra.repository, "apt-repository", "",
			"additional repository with drbd-utils, as 'URL SUITE COMPONENT...'")
		flags.StringVar(&b.extra.key, "apt-key", "", "file with the signing key of -apt-repository (.asc or .gpg)")
		flags.StringVar(&b.extra.dir, "packages", "", "directory of additional packages, named *_ARCH.deb")
		flags.StringVar(&b.extra.architectures, "extra-arch", "",
			"architectures that -apt-repository and -packages apply to; by default all")
		flags.StringVar(&b.extra.minUtils, "drbd-utils", "0", "oldest drbd-utils that they must supply")
		architectures := flags.String("arch", runtime.GOARCH, "comma-separated list of architectures")
		only := parse()
		return b.build(ctx, strings.Split(*architectures, ","), only)
	case "push":
		registry := flags.String("to", "", "registry and path, such as registry.example/storage")
		archives := parse()
		return push(ctx, *registry, archives)
	case "wrap":
		name := flags.String("name", "", "name and tag of the image")
		out := flags.String("out", ".", "directory for the archive")
		base := flags.String("base", "", "tar file with further content of the image")
		paths := parse()
		return wrapBinary(*name, *out, *base, paths)
	}
	return usage
}
