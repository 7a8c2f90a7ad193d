// What V8 made of the bundle beside this file, <name>.code.cjs: a start that has it reads compiled
// functions instead of compiling them. It is kept in <name>.<build>.<V8>.cache, if this user may write
// there. The name tells builds apart, and what V8 makes its code for: version, flags, processor.
// Whatever is wrong with the cache costs time and nothing else.
//
// `npm run build` puts this text before bundle-start.cjs and library-start.cjs.
"use strict";

const fs = require("node:fs");
const { basename, dirname, join } = require("node:path");
const v8 = require("node:v8");
const vm = require("node:vm");
const { crc32 } = require("node:zlib");

/** Of one build: for several versions of Node, or flags, that take turns. Further ones get none. */
const MAX_CACHES = 8;
/** Behind the compiled code: V8 copies all of that unless it begins at a multiple of 8. */
const CHECKSUM_BYTES = 4;

const codePath = __filename.replace(/\.cjs$/, ".code.cjs");
const folder = dirname(codePath);

// biome-ignore lint/correctness/noUnusedVariables: for the text that follows this one
class CompiledCode {
  /** @param code - its first line names the build */
  constructor(code) {
    this.code = code;
    const build = /^.*\/\/ build (\w+)/.exec(code)?.[1];
    this.ownCaches = `${basename(__filename, ".cjs")}.${build}.`;
    this.path = join(folder, `${this.ownCaches}${v8.cachedDataVersionTag()}.cache`);
  }

  compile(cachedData) {
    return new vm.Script(this.code, { filename: codePath, cachedData });
  }

  /** The script with its functions as they were kept; undefined where V8 has to begin anew. */
  restore() {
    const compiled = this.#read();
    if (compiled === undefined) return undefined;
    const script = this.compile(compiled);
    return script.cachedDataRejected ? undefined : script;
  }

  /** Undefined if there is nothing, or something damaged, on which V8 could crash. */
  #read() {
    if (crc32 === undefined) return undefined;
    try {
      const file = fs.readFileSync(this.path);
      const compiled = file.subarray(0, -CHECKSUM_BYTES);
      return file.readUInt32LE(compiled.length) === crc32(compiled) ? compiled : undefined;
    } catch {
      return undefined;
    }
  }

  /** Whether there is room for a cache, and this user may write it. */
  prepare() {
    if (crc32 === undefined) return false;
    try {
      fs.accessSync(folder, fs.constants.W_OK);
      return this.#makeRoom();
    } catch {
      return false;
    }
  }

  /** After `prepare`: keeps the functions of the script that are compiled by now. */
  keep(script) {
    const partialPath = `${this.path}.${process.pid}.${process.hrtime()[1]}`;
    try {
      const compiled = script.createCachedData();
      const checksum = Buffer.alloc(CHECKSUM_BYTES);
      checksum.writeUInt32LE(crc32(compiled));
      // Only a whole file gets the name that is looked for. Whoever may run the bundle may read it.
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

  /** Drops the caches of older builds. False if this one has too many already. */
  #makeRoom() {
    const command = this.ownCaches.slice(0, this.ownCaches.indexOf(".") + 1);
    const names = fs.readdirSync(folder).filter((name) => name.endsWith(".cache"));
    for (const name of names) {
      if (name.startsWith(command) && !name.startsWith(this.ownCaches))
        fs.rmSync(join(folder, name));
    }
    return names.filter((name) => name.startsWith(this.ownCaches)).length < MAX_CACHES;
  }
}
