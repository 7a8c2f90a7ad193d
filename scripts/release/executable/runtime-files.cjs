// Provides the files of the npm package to the single executable. Native addons and worker threads
// can be loaded only from a file system. If the executable has been moved away from its lib
// directory, it therefore extracts an embedded copy of the files to a private directory.

const fs = require("node:fs");
const { dirname, isAbsolute, join } = require("node:path");

/**
 * The file that identifies a build. In an extracted copy the file is executable, so that a noexec
 * mount can be detected.
 */
const BUILD_FILE = "build-id";
/**
 * How often the timestamps of the extracted files are refreshed. This is far below the age at which
 * systemd-tmpfiles and tmpwatch delete temporary files.
 */
const REFRESH_INTERVAL_MS = 10 * 60_000;
/** Written after all files were compared with the embedded ones. Contains the kernel's boot ID. */
const VERIFIED_FILE = "verified";
const VERIFIED_TTL_MS = 24 * 3_600_000;

/** Thrown if no directory can hold the runtime files. */
class RuntimeError extends Error {}

/**
 * Returns the lib directory next to the executable if its owner and build ID match the
 * executable's. Otherwise returns null.
 */
function adjacentRuntime({ manifest, executable }) {
  const lib = join(dirname(executable), "lib");
  try {
    // In a shared directory such as /tmp, another user could have created lib.
    if (fs.lstatSync(lib).uid !== fs.statSync(executable).uid) return null;
    return fs.readFileSync(join(lib, BUILD_FILE), "utf8") === manifest.id ? lib : null;
  } catch {
    // The lib directory is missing or unreadable, so the embedded copy is used.
    return null;
  }
}

/**
 * Returns the candidate directories for extraction. The home directory has a low priority, because
 * a service account's home is often its data directory.
 */
function candidates({
  KVORUM_CACHE_DIR: chosen,
  CACHE_DIRECTORY: service,
  TMPDIR: temporary,
  HOME: home,
}) {
  if (chosen) return [chosen];
  // systemd lists the directories of CacheDirectory=. Unlike a private /var/tmp, they survive a restart.
  const usable = [service?.split(":")[0], "/var/tmp", temporary, "/tmp", home, "/dev/shm"].filter(
    (path) => isAbsolute(path ?? ""),
  );
  return [...new Set(usable)];
}

/** Creates the directory if necessary. @throws if another user could modify its contents */
function ensurePrivate(directory) {
  try {
    fs.mkdirSync(directory, { mode: 0o700 });
  } catch (error) {
    if (error.code !== "EEXIST") throw error;
  }
  const stats = fs.lstatSync(directory);
  if (!stats.isDirectory() || stats.uid !== process.geteuid() || (stats.mode & 0o022) !== 0) {
    throw new Error(`${directory} is not a private directory of this user`);
  }
}

/**
 * Writes a file unless it already has this content. Concurrent processes see only complete files.
 */
function ensureFile(path, content, mode) {
  if (fs.existsSync(path) && fs.readFileSync(path).equals(content)) return;
  fs.mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  // Include the time in the name, because processes in different containers can share the directory
  // and have the same process ID.
  const partial = `${path}.${process.pid}.${process.hrtime.bigint()}`;
  try {
    fs.writeFileSync(partial, content, { mode });
    fs.renameSync(partial, path);
  } finally {
    fs.rmSync(partial, { force: true });
  }
}

function readOrNull(path) {
  try {
    return fs.readFileSync(path, "utf8");
  } catch {
    return null;
  }
}

/** Whether the files were verified recently, during this boot, and have not changed since. */
function isVerified({ manifest, contentOf }, root, bootId) {
  const stamp = join(root, VERIFIED_FILE);
  if (bootId === null || readOrNull(stamp) !== bootId) return false;
  const verifiedMs = fs.statSync(stamp).ctimeMs;
  if (Math.abs(Date.now() - verifiedMs) > VERIFIED_TTL_MS) return false;
  return manifest.files.every((path) => {
    const stats = fs.statSync(`${root}/${path}`, { throwIfNoEntry: false });
    return stats?.size === contentOf(path).length && stats.ctimeMs <= verifiedMs;
  });
}

function markVerified(root, bootId) {
  try {
    fs.writeFileSync(join(root, VERIFIED_FILE), bootId ?? "");
  } catch {
    // The files are usable on a full or read-only file system. The next start compares them again.
  }
}

/**
 * Extracts the embedded files. Existing files are compared with the embedded ones, which repairs
 * any corruption left by a crash or a cleanup job. The comparison takes as long as the rest of a
 * member's startup, so it is skipped if neither can have happened.
 */
function extract({ manifest, contentOf }, parent, { allowsNoexec }) {
  const base = join(fs.realpathSync(parent), `.kvorum-${process.geteuid()}`);
  ensurePrivate(base);
  const root = join(base, manifest.id);
  ensureFile(join(root, BUILD_FILE), Buffer.from(manifest.id), 0o700);
  try {
    if (!allowsNoexec) fs.accessSync(join(root, BUILD_FILE), fs.constants.X_OK);
  } catch (cause) {
    throw new Error("mounted noexec", { cause });
  }
  const bootId = readOrNull("/proc/sys/kernel/random/boot_id");
  if (isVerified({ manifest, contentOf }, root, bootId)) return root;
  for (const path of manifest.files) ensureFile(join(root, path), contentOf(path), 0o600);
  markVerified(root, bootId);
  return root;
}

/**
 * Periodically refreshes the files' timestamps so that age-based cleanup does not delete them. A
 * member loads some files long after startup.
 */
function keepFresh(root, files, restore) {
  const refresh = async () => {
    const now = new Date();
    try {
      for (const path of files) await fs.promises.utimes(join(root, path), now, now);
    } catch {
      restore();
    }
  };
  const warn = (error) => process.emitWarning(`cannot restore ${root}: ${error.message}`);
  setInterval(() => refresh().catch(warn), REFRESH_INTERVAL_MS).unref();
}

/**
 * Returns the root directory of the npm package.
 * @param options.manifest - the `id` of the build and the paths of its `files`
 * @param options.contentOf - returns the embedded content of a file
 * @param options.needsAddons - if false, a noexec mount is accepted as a last resort
 * @throws RuntimeError
 */
function locateRuntime(options) {
  const adjacent = adjacentRuntime(options);
  if (adjacent !== null) return adjacent;
  const failures = new Map();
  for (const allowsNoexec of options.needsAddons ? [false] : [false, true]) {
    for (const parent of candidates(options.environment)) {
      try {
        const run = () => extract(options, parent, { allowsNoexec });
        const root = run();
        keepFresh(root, [...options.manifest.files, VERIFIED_FILE], run);
        return root;
      } catch (error) {
        failures.set(parent, `${parent}: ${error.code ?? error.message}`);
      }
    }
  }
  throw new RuntimeError(
    `cannot extract the runtime files (${[...failures.values()].join("; ")}). Set KVORUM_CACHE_DIR ` +
      "to a writable directory that is not mounted noexec, or keep the lib directory of the release " +
      "archive next to this executable.",
  );
}

module.exports = { BUILD_FILE, locateRuntime, RuntimeError };
