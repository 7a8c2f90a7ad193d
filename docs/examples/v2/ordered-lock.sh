#!/bin/sh
# Runs a command while holding a lock that is granted in FIFO order:
#   ordered-lock.sh URL NAME TTL COMMAND [ARGS]
# Each client creates an in-order key in the directory. The client with the first key holds the
# lock, and every other client waits for its predecessor.
set -eu
base=$1/v2/keys directory=/queues/$2 ttl=$3
shift 3

own=$(curl -sf "$base$directory" -d ttl="$ttl" -d value=waiting |
  sed 's/.*"node":{"key":"\([^"]*\)".*/\1/')
while sleep "$((ttl / 3 + 1))"; do
  curl -sf -o /dev/null -X PUT "$base$own?prevExist=true" -d refresh=true -d ttl="$ttl" || break
done >/dev/null 2>&1 &
renewal=$!
trap 'kill "$renewal" || true; curl -s -o /dev/null -X DELETE "$base$own"' EXIT

while :; do
  before=$(curl -sf "$base$directory?sorted=true" | grep -o "\"key\":\"$directory/[^\"]*\"" |
    cut -d'"' -f4 | grep -B1 -x "$own" | head -n 1)
  [ "$before" = "$own" ] && break
  curl -s -o /dev/null --max-time 2 "$base$before?wait=true" || true
done
"$@"
