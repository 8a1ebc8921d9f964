#!/bin/sh
# $1 is "remove" (deb) or 0 (rpm) if the package is being removed rather than upgraded.
set -e
if { [ "$1" = remove ] || [ "$1" = 0 ]; } && command -v systemctl >/dev/null; then
	if [ -d /run/systemd/system ]; then
		systemctl stop holdfast-docker.service linstor-satellite.service holdfast-satellite.service || true
	fi
	# This also works if systemd is not running, such as during an image build.
	systemctl disable holdfast-docker.service linstor-satellite.service holdfast-satellite.service || true
	# It keeps running until the next boot, as do the volumes that need it to reconnect.
	systemctl disable holdfast-tlshd.service || true
fi
