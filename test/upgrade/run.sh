#!/usr/bin/env bash
# Tests this version together with an older one, on simulated nodes:
#   run.sh [REVISION]   the older version; the default is the last tag. It must contain test/demo/holdfast-demo.
# Each controller creates, resizes and replicates volumes with the other version's satellites. Then
# the older cluster is upgraded: first its controller, then its satellites.
set -euo pipefail
cd "$(dirname "$0")/../.."
from=${1:-$(git describe --tags --abbrev=0 2>/dev/null || true)}
[ -n "$from" ] || { echo 'upgrade: there is no tag yet; name an older revision' >&2; exit 2; }
GO=${GO:-go}
work=$(mktemp -d)
export HOLDFAST_DEMO_DIR=$work/cluster HOLDFAST_DEMO_PORT=${HOLDFAST_DEMO_PORT:-13370} HOLDFAST_DEMO_SATELLITE_PORT=${HOLDFAST_DEMO_SATELLITE_PORT:-23366}
clean() { test/demo/demo.sh down >/dev/null 2>&1 || true; git worktree remove --force "$work/src" 2>/dev/null || true; rm -rf "$work"; }
trap clean EXIT

build_binaries() { # source directory, output directory
  mkdir -p "$2"
  (cd "$1" && CGO_ENABLED=0 $GO build -trimpath -o "$2/" ./cmd/holdfast ./cmd/holdfast-controller ./cmd/holdfast-satellite ./test/demo/holdfast-demo)
}
git worktree add --detach "$work/src" "$from" >/dev/null
build_binaries "$work/src" "$work/old"
build_binaries . "$work/new"

mix() { # controller's version, satellites' version
  mkdir -p "$work/$1-$2"
  cp "$work/$1/holdfast-controller" "$work/$1/holdfast" "$work/$2/holdfast-satellite" "$work/$2/holdfast-demo" "$work/$1-$2/"
}
cli() { LS_BEARER_TOKEN_FILE=$HOLDFAST_DEMO_DIR/auth.json "$work/new/holdfast" --no-color --controllers "127.0.0.1:$HOLDFAST_DEMO_PORT" "$@"; }
settled() { # waits until all replicas are in their desired state
  for _ in $(seq 60); do
    cli resource list -r demo >"$work/list" && [ "$(grep -c UpToDate "$work/list")" = 3 ] && return
    sleep 1
  done
  cat "$work/list" >&2; echo "upgrade: $1: the replicas do not settle" >&2; exit 1
}
replace() { # name of the process in the cluster's directory, then the new command
  local name=$1 pid _; shift
  read -r pid _ <"$HOLDFAST_DEMO_DIR/$name.pid"
  kill "$pid"; while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
  "$@" >>"$HOLDFAST_DEMO_DIR/$name.log" 2>&1 &
  echo "$! $(readlink -f "$1")" >"$HOLDFAST_DEMO_DIR/$name.pid"
}

mix new old; mix old new; mix old old
for pair in new-old old-new old-old; do
  HOLDFAST_DEMO_BIN=$work/$pair test/demo/demo.sh up 3 >"$work/out" 2>&1 || { tail -40 "$work/out" >&2; echo "upgrade: $pair (controller-satellites) does not work" >&2; exit 1; }
  cli volume-definition set-size demo 0 2G >/dev/null
  settled "$pair"
  [ $pair = old-old ] || test/demo/demo.sh down >/dev/null
  echo "ok   $pair: volumes are created, resized and replicated"
done
replace controller "$work/new/holdfast-controller" -c "$HOLDFAST_DEMO_DIR/etc" --logs "$HOLDFAST_DEMO_DIR/log"
for _ in $(seq 50); do cli node list >/dev/null 2>&1 && break; sleep 0.2; done
settled 'the new controller on the older one'\''s database'
cli resource-group spawn-resources replicated db 64M >/dev/null
cli resource-definition delete demo >/dev/null
echo 'ok   the new controller works with the older version'\''s database and satellites'

# An older controller that ignored what it cannot read would overwrite it, for example the master key.
format() { grep -hs '^const Format = ' "$1/internal/controller/store/format.go" || true; }
if [ "$(format .)" != "$(format "$work/src")" ]; then
  replace controller /bin/true
  timeout 30 "$work/old/holdfast-controller" -c "$HOLDFAST_DEMO_DIR/etc" --logs "$HOLDFAST_DEMO_DIR/log" >"$work/out" 2>&1 || true
  grep -q 'cannot be used by this version' "$work/out" || { cat "$work/out" >&2; echo 'upgrade: the older controller accepts the new database' >&2; exit 1; }
  echo 'ok   the older controller refuses the new database'
fi
