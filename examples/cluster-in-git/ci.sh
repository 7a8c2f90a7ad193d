#!/bin/sh
# Compares the cluster with this folder, or changes it to match. It connects like etcdctl.
set -eu
cd "$(dirname "$0")"

case ${1:-} in
  plan) schema=check mode= ;;
  apply) schema=set mode=--apply ;;
  *) echo "Usage: ci.sh plan|apply" >&2; exit 2 ;;
esac

# Access comes first, so that a rejected schema or value cannot delay the removal of a user.
kvorum access import access.yaml --prune $mode

# schemas/config/databases.json is the schema of the prefix config/databases/.
find schemas -name '*.json' | sort | while read -r file; do
  prefix=${file#schemas/}
  kvorum schema $schema "${prefix%.json}/" "$file"
done

kvorum import documents --prefix config/ --prune $mode
kvorum import settings --flatten --prefix settings/ --prune $mode
