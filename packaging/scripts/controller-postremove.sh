#!/bin/sh
# State, logs and settings are kept even with dpkg --purge. They belong to the cluster,
# not to the package, and its volumes cannot be identified without the database.
set -e
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
fi
if [ "$1" = purge ] && [ -e /var/lib/holdfast ]; then
	echo 'holdfast-controller: the database in /var/lib/linstor or /var/lib/holdfast is kept; remove it manually if the cluster no longer exists.'
fi
