// Loads the bundle of `kvorum/server` or `kvorum/testing`. `npm run build` writes bundle-cache.cjs
// and this file to <library>.cjs.
//
// Functions are compiled lazily. The functions compiled so far are saved in the code cache shortly
// after the first load, or at exit if the process exits sooner.

const SAVE_AFTER_MS = 1_000;

/**
 * Loads the bundle through the code cache. Returns undefined if the bundle must be loaded with a
 * plain require() instead.
 */
// biome-ignore lint/correctness/noUnusedVariables: used by the code that the build appends
function loadCompiled() {
  // Jest runs tests in a separate context, whose globals (such as Uint8Array) the library must share.
  if (vm.runInThisContext("globalThis") !== globalThis) return undefined;
  let compiledCode;
  try {
    const code = fs.readFileSync(codePath, "latin1");
    const head = "(function (exports, require, module, __filename, __dirname) {";
    compiledCode = new CompiledCode(`${head}${code}\n})`);
  } catch {
    // The application was bundled, so the library's code file is not in the same directory as this
    // script.
    return undefined;
  }
  let script = compiledCode.restore();
  if (script === undefined) {
    script = compiledCode.compile();
    if (compiledCode.prepare()) saveLater(compiledCode, script);
  }
  const loaded = { exports: {} };
  script.runInThisContext()(loaded.exports, require, loaded, codePath, folder);
  return loaded.exports;
}

function saveLater(compiledCode, script) {
  const save = () => {
    clearTimeout(timer);
    process.off("exit", save);
    compiledCode.save(script);
  };
  const timer = setTimeout(save, SAVE_AFTER_MS);
  timer.unref();
  process.once("exit", save);
}
