package vm

import "context"

// tlshdSuite is the first release of Debian with ktls-utils.
const tlshdSuite = "trixie"

// installTLSDaemon keeps the package and its libraries apart from the VM's older ones, and installs the files that
// users get.
const installTLSDaemon = `root=/usr/local/lib/ktls-utils
mkdir -p $root
tar -C $root -xf /run/unpack.tar
rm /run/unpack.tar
lib=$root/usr/lib/x86_64-linux-gnu
printf '#!/bin/bash\nexec %s --library-path %s %s "$@"\n' $lib/ld-linux-x86-64.so.2 $lib $root/usr/sbin/tlshd \
	>/usr/sbin/tlshd
chmod +x /usr/sbin/tlshd
cp $root/etc/tlshd.conf /etc/
install -D -m 644 -t /lib/systemd/system $root/usr/lib/systemd/system/tlshd.service`

// AddTLSDaemon installs Debian's tlshd on all VMs, without starting it.
func (l *Lab) AddTLSDaemon(ctx context.Context) error {
	source := "deb " + l.config.Mirror + "/debian " + tlshdSuite + " main"
	nothingInstalled := func() ([]byte, error) { return nil, nil }
	archive, err := l.archiveOf(ctx, tlshdSuite, []string{source}, nothingInstalled, []string{"ktls-utils"})
	if err != nil {
		return err
	}
	return l.unpackWith(ctx, archive, installTLSDaemon)
}
