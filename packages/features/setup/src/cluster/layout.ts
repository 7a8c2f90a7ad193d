/** The names in the directory that `kvorum init` writes. Each member's folder has the member's name. */

export const INVENTORY_FILE = "cluster.json";
export const CA_FOLDER = "ca";
export const ADMIN_FOLDER = "admin";
export const CLIENTS_FOLDER = "clients";
/** Holds the folders of members that were replaced or removed. */
export const REPLACED_FOLDER = "replaced";
/** Holds the files of revoked client keys. */
export const REVOKED_FOLDER = "revoked";
export const ISSUED_KEYS_FOLDER = "ca/issued";
/** Has a file for each `kvorum member add` or `replace` that was interrupted. */
export const UNFINISHED_FOLDER = "ca/unfinished";

export const RESERVED_NAMES: readonly string[] = [
  INVENTORY_FILE,
  CA_FOLDER,
  ADMIN_FOLDER,
  CLIENTS_FOLDER,
  REPLACED_FOLDER,
  REVOKED_FOLDER,
];

export const CONFIG_FILE = "etcd.conf.yml";
export const UNIT_FILE = "etcd.service";
/** Installs a member's folder on its host. */
export const INSTALL_SCRIPT = "install.sh";
/** Installs renewed certificates on a member's host. */
export const RENEWAL_SCRIPT = "install-certificates.sh";
/** Installs new keys on a member's host. */
export const KEY_SCRIPT = "install-keys.sh";
/** Applies changed settings on a member's host. */
export const SETTINGS_SCRIPT = "install-settings.sh";
export const INITIAL_PASSWORD_FILE = "initial-root-password";
export const JOIN_PASSWORD_FILE = "join-password";
/** The password that replaces the initial one. It is stored only in the administrator's folder. */
export const ROOT_PASSWORD_FILE = "root-password";

/** The user and the client folder of the Kubernetes API server. */
export const API_SERVER = "kube-apiserver";

/** The directory in the SSH user's home that receives a member's files until they are installed. */
export const UPLOAD_DIR = "kvorum-upload";
/** The location of a member's folder on its host. */
export const INSTALL_DIR = "/etc/etcd";
/** The only directory that the release's systemd unit makes writable. */
export const STATE_DIR = "/var/lib/etcd";
export const DATA_DIR = "/var/lib/etcd/default";
