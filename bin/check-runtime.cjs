// This file avoids recent syntax so that an outdated Node.js can parse it and print the version
// error.

/** Exits with a one-line message if package.json requires a newer Node.js. */
exports.checkRuntime = (program) => {
  const wanted = require("../package.json").engines.node.replace(">=", "").split(".").map(Number);
  const found = process.versions.node.split(".").map(Number);
  if (found[0] > wanted[0] || (found[0] === wanted[0] && found[1] >= wanted[1])) return;
  const minimum = `${wanted[0]}.${wanted[1]}`;
  console.error(`${program}: needs Node.js ${minimum} or later; this is ${process.version}`);
  process.exit(1);
};
