# Packs Debian packages, and the dependencies that a VM does not have, into a tar file.
# Arguments: the tar file, a directory with sources.list and the VM's dpkg status, the packages.
set -e
out=$1 work=$2
shift 2
mkdir -p "$work/lists/partial" "$work/archives/partial"
apt() {
	apt-get -qq -o Dir::State::status="$work/status" -o Dir::State::lists="$work/lists" -o Dir::Cache="$work" \
		-o Dir::Etc::sourcelist="$work/sources.list" -o Dir::Etc::sourceparts=- -o Debug::NoLocking=1 -o APT::Sandbox::User=root "$@"
}
apt update
apt install --download-only --no-install-recommends "$@"
rm -rf "$work/root"
for deb in "$work"/archives/*.deb; do
	dpkg-deb -x "$deb" "$work/root"
	rm "$deb"
done
tar -C "$work/root" --exclude=./usr/share/doc --exclude=./usr/share/man --exclude=./usr/share/locale -cf "$out.tmp" .
mv "$out.tmp" "$out"
