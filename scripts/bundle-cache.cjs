// V8's code cache for <name>.code.cjs, the bundle next to this file. With the cache, startup reads
// bytecode instead of compiling. The cache is stored in <name>.<build>.<Node.js>.<V8>.cache if the
// directory is writable. The last part identifies the V8 version, the V8 flags and the CPU. A missing
// or corrupt cache only slows down startup.
//
// `npm run build` prepends this file to bundle-start.cjs and library-start.cjs.
"use strict";

const fs = require("node:fs");
const { basename, dirname, join } = require("node:path");
const v8 = require("node:v8");
const vm = require("node:vm");
const { crc32 } = require("node:zlib");

/**
 * Maximum number of caches per build. Each combination of Node.js version and V8 flags needs a
 * separate cache. Combinations beyond this limit are not cached.
 */
const MAX_CACHES = 8;
/**
 * The checksum is stored after the cached data so that the data stays aligned. V8 copies data that
 * is not aligned to 8 bytes.
 */
const CHECKSUM_BYTES = 4;

const codePath = __filename.replace(/\.cjs$/, ".code.cjs");
const folder = dirname(codePath);

// biome-ignore lint/correctness/noUnusedVariables: used by the code that the build appends
class CompiledCode {
  /** @param code - the bundle, with the build ID in its first line */
  constructor(code) {
    this.code = code;
    const build = /^.*\/\/ build (\w+)/.exec(code)?.[1];
    this.prefix = `${basename(__filename, ".cjs")}.${build}.`;
    // Node.js releases can share a V8 version but not its startup snapshot, to which bytecode refers.
    // V8 then accepts the other release's cache, and crashes.
    const stem = join(folder, `${this.prefix}${process.version}`);
    this.path = `${stem}.${v8.cachedDataVersionTag()}.cache`;
    /** A cache from the build of the container image. V8 checks its flags. */
    this.shippedPath = `${stem}.shipped.cache`;
  }

  compile(cachedData) {
    return new vm.Script(this.code, { filename: codePath, cachedData });
  }

  /** Returns the script with its cached bytecode, or undefined if there is no usable cache. */
  restore() {
    const compiled = this.#read(this.path) ?? this.#read(this.shippedPath);
    if (compiled === undefined) return undefined;
    const script = this.compile(compiled);
    return script.cachedDataRejected ? undefined : script;
  }

  /**
   * Reads the cache file. Returns undefined if the file is missing or corrupt, because corrupt data
   * could crash V8.
   */
  #read(path) {
    if (crc32 === undefined) return undefined;
    try {
      const file = fs.readFileSync(path);
      const compiled = file.subarray(0, -CHECKSUM_BYTES);
      return file.readUInt32LE(compiled.length) === crc32(compiled) ? compiled : undefined;
    } catch {
      return undefined;
    }
  }

  /**
   * Returns whether a cache can be saved. The directory must be writable, and this build must have
   * fewer than MAX_CACHES caches.
   */
  prepare() {
    if (crc32 === undefined) return false;
    try {
      fs.accessSync(folder, fs.constants.W_OK);
      return this.#evict();
    } catch {
      return false;
    }
  }

  /** Saves the functions of `script` that have been compiled so far. Call `prepare` first. */
  save(script) {
    const partialPath = `${this.path}.${process.pid}.${process.hrtime()[1]}`;
    try {
      const compiled = script.createCachedData();
      const checksum = Buffer.alloc(CHECKSUM_BYTES);
      checksum.writeUInt32LE(crc32(compiled));
      // Write to a temporary file and rename it, so that readers only see a complete file. The file
      // gets the same read permissions as the bundle.
      const file = fs.openSync(partialPath, "wx", 0o600);
      try {
        fs.writevSync(file, [compiled, checksum]);
        fs.fchmodSync(file, fs.statSync(codePath).mode & 0o666);
        fs.fsyncSync(file);
      } finally {
        fs.closeSync(file);
      }
      fs.renameSync(partialPath, this.path);
    } catch {
      fs.rmSync(partialPath, { force: true });
    }
  }

  /** Deletes the caches of other builds. Returns false if this build has MAX_CACHES already. */
  #evict() {
    const command = this.prefix.slice(0, this.prefix.indexOf(".") + 1);
    const names = fs.readdirSync(folder).filter((name) => name.endsWith(".cache"));
    for (const name of names) {
      if (name.startsWith(command) && !name.startsWith(this.prefix)) fs.rmSync(join(folder, name));
    }
    return names.filter((name) => name.startsWith(this.prefix)).length < MAX_CACHES;
  }
}
