// Finds import cycles between the folders of a package. Biome finds cycles between files.

import { dirname, join, relative, sep } from "node:path";

/**
 * Returns the pairs of top-level folders that import each other, with one example import in each
 * direction. Tests are ignored, as are top-level files, which may import from any folder.
 * @param {ReadonlyMap<string, readonly string[]>} imports
 * @param {string} source - the package's source folder.
 */
export function folderCircles(imports, source, isTest) {
  const folderOf = (file) => {
    const [first, ...rest] = relative(source, dirname(file)).split(sep);
    return first === "" || first === ".." ? null : [first, ...rest][0];
  };
  const samples = new Map();
  for (const [file, targets] of imports) {
    const from = folderOf(file);
    if (from === null || isTest(file)) continue;
    for (const target of targets) {
      const to = folderOf(target);
      if (to === null || to === from) continue;
      const key = `${from} ${to}`;
      if (!samples.has(key)) samples.set(key, [file, target]);
    }
  }
  const found = [];
  for (const [key, [file]] of samples) {
    const [from, to] = key.split(" ");
    const back = samples.get(`${to} ${from}`);
    if (from < to && back !== undefined) {
      found.push({ folders: [join(source, from), join(source, to)], files: [file, back[0]] });
    }
  }
  return found;
}
