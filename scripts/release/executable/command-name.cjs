// Selects the command of the single executable by its file name.

const { basename } = require("node:path");

/**
 * Returns the command that the file name identifies, or null if there is none. Renamed copies such
 * as `etcdctl3` or `etcd-v0.2.0` are recognized. `etcd-client` is not recognized, so that it cannot
 * start a server by accident.
 */
exports.commandOf = (path) => {
  const name = basename(path);
  if (name.includes("etcdctl")) return "etcdctl";
  if (name.includes("etcdutl")) return "etcdutl";
  return /(^|[-_.])etcd($|\.|[-_]?v?\d)/.test(name) ? "etcd" : null;
};
