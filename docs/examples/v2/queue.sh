#!/bin/sh
# A queue of jobs in the v2 API:
#   queue.sh URL NAME put JOB      appends a job
#   queue.sh URL NAME take         removes and prints the oldest job; waits if the queue is empty
# If several clients try to take a job, the one whose delete succeeds gets it.
set -eu
base=$1/v2/keys directory=/jobs/$2

if [ "$3" = put ]; then
  exec curl -sf -o /dev/null "$base$directory" --data-urlencode value="$4"
fi
while :; do
  first=$(curl -s "$base$directory?sorted=true" | grep -o "\"key\":\"$directory/[^\"]*\"" |
    cut -d'"' -f4 | head -n 1)
  if [ -z "$first" ]; then
    curl -s -o /dev/null --max-time 2 "$base$directory?wait=true&recursive=true" || true
  elif taken=$(curl -sf -X DELETE "$base$first"); then
    echo "$taken" | sed 's/.*"prevNode":{[^}]*"value":"\([^"]*\)".*/\1/'
    exit
  fi
done
