/**
 * The scripts that run as root on a member's host. The one for renewals needs only OpenSSL, because
 * the host may have an earlier release or Go etcd.
 */

import { join } from "node:path";
import { shellWord } from "@kvorum/base";
import type { Member } from "../cluster/inventory.ts";
import * as layout from "../cluster/layout.ts";
import { bracketed } from "../cluster/names.ts";
import { type MemberLocation, sharedSettings } from "../cluster/shared-settings.ts";
import type { Folder } from "../files/file-batch.ts";
import { UNITS, writableDirectoryCommands } from "./settings-script.ts";
import { SYSTEMD_UNIT } from "./systemd-unit.ts";

const { CONFIG_FILE, DATA_DIR, INSTALL_DIR, STATE_DIR, UNIT_FILE } = layout;

/** Adds the systemd unit, and the script that installs it and the folder's files. */
export function withInstaller(location: MemberLocation, folder: Folder): Folder {
  if (location.inventory.isLocal) return folder;
  const script = `#!/bin/sh
# Installs this folder in ${INSTALL_DIR}, and its systemd unit. Run it as root on the member's host.
set -eu
cd "$(dirname "$0")"
PATH=/usr/local/bin:$PATH:/usr/sbin
fail() { echo "Error: $1" >&2; exit 1; }

kvorum=$(command -v kvorum) || fail "install Kvorum's commands in /usr/local/bin first"
etcd=$(dirname "$kvorum")/etcd
[ -x "$etcd" ] || fail "install Kvorum's server as $etcd first"
# A member with data ignores the settings that make it part of this cluster.
[ ! -e ${DATA_DIR}/member ] ||
  fail "${DATA_DIR} already has a member's data, so nothing was installed. To discard that member, stop it and move the directory aside"
# The exit code is 1 for warnings.
report=$("$kvorum" cert check . 2>&1) || [ $? = 1 ] || fail "nothing was installed:
$report"

id etcd > /dev/null 2>&1 || useradd --system --home-dir ${STATE_DIR} --shell /usr/sbin/nologin etcd
install -d -o etcd -m 700 ${INSTALL_DIR}
# This includes any file that was added to the folder, such as a CRL.
for file in *; do
  case $file in ${layout.INSTALL_SCRIPT} | ${layout.RENEWAL_SCRIPT} | ${layout.SETTINGS_SCRIPT} | ${layout.KEY_SCRIPT} | ${UNIT_FILE}) continue ;; esac
  install -o etcd -m 600 "./$file" ${INSTALL_DIR}
done
${writableDirectoryCommands(sharedSettings(location))}setting=ETCD_CONFIG_FILE=${join(INSTALL_DIR, CONFIG_FILE)}
grep -qsx $setting /etc/default/etcd || printf '\\n%s\\n' $setting >> /etc/default/etcd
# Another unit of this name is kept as ${UNIT_FILE}~.
unit=$(mktemp)
sed "s|^ExecStart=.*|ExecStart=$etcd|" ${UNIT_FILE} > "$unit"
install --compare --backup -m 644 "$unit" ${UNITS}/${UNIT_FILE}
rm "$unit"
systemctl daemon-reload
echo "$report"
`;
  return { ...folder, [UNIT_FILE]: SYSTEMD_UNIT, [layout.INSTALL_SCRIPT]: script };
}

/**
 * Returns the script that installs a member's certificates, unless one would replace a certificate
 * of the same CA with another key. A port whose certificate is from another CA keeps its files.
 * @param directory - the cluster's directory, as the operator named it
 * @param files - the names of the certificate files
 */
export function renewalScript(
  directory: string,
  { name, host }: Member,
  files: readonly string[],
): string {
  const download = `scp ${shellWord(`${bracketed(host)}:${layout.UPLOAD_DIR}/`)}`;
  const adopt = `kvorum cert renew --dir ${shellWord(directory)} --adopt ${name}`;
  return `#!/bin/sh
# Installs the renewed certificates of ${name} in ${INSTALL_DIR}, or in the directory given as the argument.
# Run it as root on the member's host. It never copies a key.
set -eu
from=$(dirname "$0") to=\${1:-${INSTALL_DIR}}

matched= replaced= kept=
for name in server peer; do
  if [ -e "$to/$name.key" ]; then
    installed=$(openssl pkey -pubout -in "$to/$name.key")
  elif [ ! -e "$to/server.key" ] && [ ! -e "$to/peer.key" ] && [ -e "$to/$name.crt" ]; then
    # The member's settings may name keys in another directory.
    installed=$(openssl x509 -pubkey -noout -in "$to/$name.crt")
  else
    continue
  fi
  renewed=$(openssl x509 -pubkey -noout -in "$from/$name.crt")
  [ "$installed" = "$renewed" ] && matched=yes && continue
  installed=$(openssl x509 -issuer_hash -noout -in "$to/$name.crt")
  renewed=$(openssl x509 -issuer_hash -noout -in "$from/$name.crt")
  if [ "$installed" != "$renewed" ]; then
    [ $name = peer ] && ca=peer-ca.crt || ca=ca.crt
    echo "Keeping $to/$name.crt and $ca, because another CA issued $name.crt." >&2
    kept="$kept $name.crt $ca"
    continue
  fi
  echo "Error: $to/$name.key is not the key of the renewed $name.crt of ${name}." >&2
  install -m 644 "$to/$name.crt" "$from/${name}-$name.pem"
  replaced="$replaced ${name}-$name.pem"
done
if [ -n "$replaced" ]; then
  {
    echo "Nothing was installed. If this host is ${name}, its certificate was replaced."
    echo "To adopt that certificate, run this where you ran kvorum cert renew, and follow the new steps:"
    for file in $replaced; do printf '  %s\\n' ${shellWord(download)}"$file ."; done
    printf '  %s\\n' ${shellWord(adopt)}"$replaced"
  } >&2
  exit 1
fi
if [ -z "$matched" ]; then
  echo "Error: $to has no key of ${name}, so nothing was installed." >&2
  exit 1
fi

# The member may read a file at any time, so each one is replaced atomically, and only if all are complete.
set --
for file in ${files.map(shellWord).join(" ")}; do
  case "$kept " in *" $file "*) ;; *) set -- "$@" "$file" ;; esac
done
for file; do install -m 644 "$from/$file" "$to/.$file.new"; done
sync "$to"/.*.new
for file; do mv "$to/.$file.new" "$to/$file"; done
echo "Installed the certificates of ${name}."
`;
}

/** Returns the script that replaces a member's keys and their certificates. */
export function keyScript({ name }: Member, files: readonly string[]): string {
  return `#!/bin/sh
# Installs the new keys of ${name} in ${INSTALL_DIR}, or in the directory given as the argument.
# Run it as root on the member's host.
set -eu
from=$(dirname "$0") to=\${1:-${INSTALL_DIR}}

set -- ${files.map(shellWord).join(" ")}
for file; do
  [ -e "$to/$file" ] || { echo "Error: $to has no $file, so nothing was installed." >&2; exit 1; }
done
# Each new file gets the owner and mode of the one that it replaces.
for file; do cp -p "$to/$file" "$to/.$file.new" && cat "$from/$file" > "$to/.$file.new" || exit 1; done
sync "$to"/.*.new
for file; do mv "$to/.$file.new" "$to/$file"; done
echo "Installed the new keys of ${name}."
`;
}
