#!/bin/sh
# Runs a command while holding a lock in the v2 API:
#   lock.sh URL NAME TTL COMMAND [ARGS]
# The client that creates the key holds the lock. If it dies, the lock expires after TTL seconds.
set -eu
url=$1/v2/keys/locks/$2 ttl=$3
shift 3
token=$(cat /proc/sys/kernel/random/uuid)

while :; do
  answer=$(curl -s -X PUT "$url?prevExist=false" -d value="$token" -d ttl="$ttl") || true
  case $answer in
    *'"action":"create"'*) break ;;
    # The lock is held. Wait for the first change after the index in the response.
    *'"errorCode":105'*) index=${answer##*:} ;;
    *) sleep 1; continue ;;
  esac
  curl -s -o /dev/null --max-time 30 "$url?wait=true&waitIndex=$((${index%\}*} + 1))" || true
done

while sleep "$((ttl / 3 + 1))"; do
  curl -sf -o /dev/null -X PUT "$url?prevValue=$token" -d refresh=true -d ttl="$ttl" || break
done >/dev/null 2>&1 &
renewal=$!
trap 'kill "$renewal" || true; curl -s -o /dev/null -X DELETE "$url?prevValue=$token"' EXIT
"$@"
