#!/usr/bin/env bash
# Builds Kubernetes' external storage suite into BIN/upstream, and stand-ins for the five images that it runs.
# go.mod has the version of the cluster; the image tags are those of that version.
set -euo pipefail
cd "$(dirname "$0")"
out=${BIN:?}/upstream go=${GO:-go}
export GOWORK=off
if [ "$out/images" -nt build.sh ] && [ "$out/images" -nt go.mod ]; then exit; fi
rm -rf "$out/images"

"$go" test -c -ldflags '-s -w' -o "$out/suite.test" .
"$go" build -ldflags '-s -w' -o "$out/" ./standin github.com/onsi/ginkgo/v2/ginkgo

busybox=$(command -v busybox)
if ldd "$busybox" >/dev/null 2>&1; then echo "$busybox is not static; install the package busybox-static" >&2; exit 1; fi
rm -rf "$out/root"
install -D "$busybox" "$out/root/bin/busybox"
install -d -m 1777 "$out/root/tmp"
for applet in $("$busybox" --list | grep -vx 'busybox\|dd\|sh'); do ln -s busybox "$out/root/bin/$applet"; done
# The specs use flags that only GNU's dd has. BusyBox's shell would prefer its own dd, and dash has no "let".
install "$BASH" "$out/root/bin/sh"
tar -C "$out/root" -cf "$out/root.tar" bin tmp
mapfile -t files < <(echo /usr/bin/dd; for binary in /usr/bin/dd "$BASH"; do ldd "$binary"; done | grep -o '/[^ ]*' | sort -u)
for name in pause:3.10.1 e2e-test-images/{agnhost:2.56,busybox:1.37.0-1,jessie-dnsutils:1.7,nginx:1.14-4}; do
  "$BIN/image" wrap -name "registry.k8s.io/$name" -base "$out/root.tar" -out "$out/partial" "$out/standin" "${files[@]}"
done
mv "$out/partial" "$out/images"
