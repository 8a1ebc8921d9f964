#!/bin/sh
# An upgrade restarts running services. A first installation starts nothing.
set -e
# Never overwrite an existing file. The mode is restrictive because secrets may be added later.
example=/usr/share/doc/holdfast-controller/examples/linstor.toml
if [ ! -e /etc/linstor/linstor.toml ] && [ -e "$example" ]; then
	install -m 640 "$example" /etc/linstor/linstor.toml
fi
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	systemctl try-restart holdfast-controller.service || true
fi
