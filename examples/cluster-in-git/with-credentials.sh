#!/bin/sh
# Runs a command with the certificates that CI provides as variables, and then deletes their files.
set -eu
directory=$(mktemp -d)
trap 'rm -r "$directory"' EXIT
trap 'exit 1' INT TERM
export ETCDCTL_CACERT="$directory/ca.crt" ETCDCTL_CERT="$directory/ci.crt" ETCDCTL_KEY="$directory/ci.key"
printf '%s\n' "$CA_PEM" > "$ETCDCTL_CACERT"
printf '%s\n' "$CERT_PEM" > "$ETCDCTL_CERT"
printf '%s\n' "$KEY_PEM" > "$ETCDCTL_KEY"
"$@"
