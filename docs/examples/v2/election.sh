#!/bin/sh
# Elects one of several candidates:
#   election.sh URL NAME TTL CANDIDATE COMMAND [ARGS]
# runs the command as the leader, and stops it if leadership is lost. To see the current leader:
#   curl URL/v2/keys/elections/NAME
set -eu
url=$1/v2/keys/elections/$2 ttl=$3 candidate=$4
shift 4

until curl -sf -o /dev/null -X PUT "$url?prevExist=false" -d value="$candidate" -d ttl="$ttl"; do
  curl -s -o /dev/null --max-time 2 "$url?wait=true" || true
done
"$@" &
command=$!
trap 'kill "$command" 2>/dev/null || true; curl -s -o /dev/null -X DELETE "$url?prevValue=$candidate"' EXIT
while kill -0 "$command" 2>/dev/null; do
  curl -sf -o /dev/null -X PUT "$url?prevValue=$candidate" -d refresh=true -d ttl="$ttl" || exit 1
  sleep 1
done
wait "$command"
