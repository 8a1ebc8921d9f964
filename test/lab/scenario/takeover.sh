mkdir -p /run/units /usr/lib/systemd/system /usr/share/linstor-server/bin
touch /run/units/linstor-satellite /usr/share/linstor-server/bin/{Satellite,Controller} /usr/lib/systemd/system/linstor-{satellite,controller}.service

# LINSTOR's units are simulated by one file each; Holdfast's units really run.
cat >/usr/local/bin/systemctl <<'END'
#!/bin/bash
unit=${!#}
port=3366; [ "$unit" = holdfast-satellite ] || port=3370
listens() { [ -n "$(ss -Hltn "sport = :$port")" ]; }
case $1:$unit in
cat:*) test -e "/usr/lib/systemd/system/$unit.service" ;;
is-*) test -e "/run/units/$unit" ;;
enable:linstor-*) touch "/run/units/$unit" ;;
enable:*)
	touch "/run/units/$unit"
	setsid -f $(sed -n 's/^ExecStart=//p' "/usr/lib/systemd/system/$unit.service") </dev/null >>"/var/log/lab/$unit.log" 2>&1
	until listens; do sleep 0.5; done ;;
disable:*)
	rm -f "/run/units/$unit"
	pkill -fx "/usr/sbin/$unit"
	while pgrep -fx "/usr/sbin/$unit" >/dev/null; do sleep 0.5; done ;;
esac
END

cat >/usr/share/linstor-server/bin/linstor-database <<'END'
#!/bin/sh
if [ "$1" = export-db ]; then cp /root/linstor-db.json "$2"; elif [ $# = 2 ]; then cp "$2" /root/linstor-db.json; fi
END

# labsh ADDRESS SCRIPT: sends the script and its input, and returns its exit code and output.
cat >/usr/local/bin/labsh <<'END'
#!/bin/bash
{ printf '%s\0' "$2"; cat; } | socat -b 262144 -t 600 - "tcp:$1:2222" | { read -r code; if [ "$code" = 0 ]; then cat; else cat >&2; exit 1; fi; }
END
cat >/usr/local/bin/labshd <<'END'
#!/bin/bash
IFS= read -r -d '' script
out=$(sh -c "$script" 2>&1)
printf '%s\n%s\n' $? "$out"
END
chmod +x /usr/local/bin/{systemctl,labsh,labshd} /usr/share/linstor-server/bin/linstor-database
setsid -f socat tcp-listen:2222,fork,reuseaddr exec:/usr/local/bin/labshd,nofork </dev/null >/dev/null 2>&1

# The database export of an empty LINSTOR cluster.
jq -n '{linstor_version: "1.33.3", tables: [$ARGS.positional[] | {name: ., data: []}]}' --args \
	NODES NODE_{NET_INTERFACES,STOR_POOL,CONNECTIONS} STOR_POOL_DEFINITIONS {RESOURCE,VOLUME}{S,_GROUPS,_DEFINITIONS} RESOURCE_CONNECTIONS \
	LAYER_RESOURCE_IDS LAYER_DRBD_{RESOURCE,VOLUME}{S,_DEFINITIONS} LAYER_{LUKS,STORAGE,CACHE,BCACHE,WRITECACHE}_VOLUMES PROPS_CONTAINERS KEY_VALUE_STORE FILES \
	{S3,LINSTOR,EBS}_REMOTES SCHEDULES >/root/empty.json
