#!/bin/sh
# An upgrade restarts running services. A first installation starts nothing.
set -e
# Never overwrite an existing file. The mode is restrictive because secrets may be added later.
example=/usr/share/doc/holdfast-satellite/examples/linstor_satellite.toml
if [ ! -e /etc/linstor/linstor_satellite.toml ] && [ -e "$example" ]; then
	install -m 640 "$example" /etc/linstor/linstor_satellite.toml
fi
# The members of this group may read the node's API token.
getent group holdfast >/dev/null || groupadd --system holdfast
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	systemctl try-restart holdfast-satellite.service || true
	systemctl try-restart holdfast-tlshd.service || true
	systemctl try-restart holdfast-docker.service || true
fi
