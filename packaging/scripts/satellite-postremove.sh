#!/bin/sh
# State, logs and settings are kept even with dpkg --purge. They belong to the cluster,
# not to the package.
set -e
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
fi
if [ "$1" = purge ] && [ -e /var/lib/holdfast-satellite ]; then
	echo 'holdfast-satellite: the state in /var/lib/holdfast-satellite and the volumes of this node are kept.'
fi
