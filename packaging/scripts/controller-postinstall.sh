#!/bin/sh
# An upgrade restarts running services. A first installation starts nothing.
set -e
# Never overwrite an existing file. The mode is restrictive because secrets may be added later.
example=/usr/share/doc/holdfast-controller/examples/linstor.toml
if [ ! -e /etc/linstor/linstor.toml ] && [ -e "$example" ]; then
	install -m 640 "$example" /etc/linstor/linstor.toml
fi
# Earlier versions kept root's token where the satellite now writes the node's token.
old=/var/lib/linstor.d new=/var/lib/holdfast-controller
if [ ! -e $new ] && [ -e /var/lib/holdfast ] && grep -qsx '{"token":"hft_[^"]*"}' $old/auth.json; then
	install -d -m 700 $new
	mv $old/auth.json $new
	[ ! -e $old/https.pem ] || mv $old/https.pem $new
fi
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	systemctl try-restart holdfast-controller.service || true
fi
