// Runs the bundle of a command. `npm run build` writes bundle-cache.cjs and this file to
// <command>.cjs. If there is no code cache for this version of Node.js, this script compiles the
// whole bundle and saves a cache.

// The bundle is ASCII, which V8 stores as a one-byte string without decoding.
const compiledCode = new CompiledCode(fs.readFileSync(codePath, "latin1"));

/** Compiles every function, not only those that this process calls. */
function compileAhead() {
  if (!compiledCode.prepare()) return compiledCode.compile();
  v8.setFlagsFromString("--no-lazy");
  let script;
  try {
    script = compiledCode.compile();
  } finally {
    v8.setFlagsFromString("--lazy");
  }
  compiledCode.save(script);
  return script;
}

// The build of the container image sets this variable to write the cache without running the command.
if (process.env.KVORUM_PRECOMPILE === "1") {
  compileAhead();
  fs.renameSync(compiledCode.path, compiledCode.shippedPath);
} else {
  const script = compiledCode.restore() ?? compileAhead();
  script.runInThisContext()(exports, require, module, codePath, folder);
}
