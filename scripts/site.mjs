// npm run site: builds the manual as a static site. The generator has a separate lockfile in site/,
// so that no other command installs it.

import { join } from "node:path";
import { install, run } from "./setup.mjs";
import { root } from "./workspaces.mjs";

const site = join(root, "site");
install(site);
run("npm", ["run", "build"], { cwd: site });
console.log("The site is in site/dist/html. To serve it, run: npm --prefix site run preview");
