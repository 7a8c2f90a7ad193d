// Loaded into every Node.js process under Wine. It makes up for two differences from Windows.

const fs = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");
const { resolve, sep } = require("node:path");

// 1. Wine cannot map more than a file holds, so the file is extended while LMDB has it open.

const sizeOf = (path) => fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0;

function openExtended(Env, env, options, flags) {
  const { path, mapSize } = options;
  if (sizeOf(path) === 0) {
    // LMDB initializes only an empty file.
    const first = new Env();
    first.open({ ...options, mapSize: 8192 }, ...flags);
    first.close();
  }
  if (sizeOf(path) < mapSize) fs.truncateSync(path, mapSize);
  const close = () => {
    const usedBytes = (env.info().lastPageNumber + 1) * env.stat().pageSize;
    Env.prototype.close.call(env);
    try {
      fs.truncateSync(path, usedBytes);
    } catch {
      // Another thread or process still has the file mapped, so it keeps its size.
    }
  };
  Object.defineProperty(env, "close", { value: close });
}

const { dlopen } = process;
process.dlopen = (module, file, ...rest) => {
  dlopen(module, file, ...rest);
  if (!file.includes("lmdb-win32")) return;
  const { Env } = module.exports;
  function ExtendingEnv() {
    const env = new Env();
    const open = (options, ...flags) => {
      if (!options.readOnly) openExtended(Env, env, options, flags);
      return Env.prototype.open.call(env, options, ...flags);
    };
    return Object.defineProperty(env, "open", { value: open });
  }
  ExtendingEnv.prototype = Env.prototype;
  module.exports.Env = ExtendingEnv;
};

// 2. Wine renames a directory that contains an open file. This rejects that for this thread's files.

const openPaths = new Map();
const { openSync, closeSync, close, renameSync } = fs;
fs.openSync = (path, ...rest) => {
  const descriptor = openSync(path, ...rest);
  openPaths.set(descriptor, resolve(String(path)));
  return descriptor;
};
fs.closeSync = (descriptor) => {
  openPaths.delete(descriptor);
  closeSync(descriptor);
};
fs.close = (descriptor, callback) => {
  openPaths.delete(descriptor);
  close(descriptor, callback);
};
fs.renameSync = (from, to) => {
  const held = [...openPaths.values()].find((path) => path.startsWith(resolve(from) + sep));
  if (held !== undefined) {
    throw Object.assign(new Error(`EPERM: rename '${from}': ${held} is open`), { code: "EPERM" });
  }
  renameSync(from, to);
};
syncBuiltinESMExports();
