import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { NAMED_HOST, openTab, skipWithoutBrowser } from "../testing/browser.ts";
import { ConsoleCluster, ROOT } from "../testing/console-cluster.ts";

const PROXY_USER = { username: "ops", password: "gate" };

/** Starts nginx with Basic auth, a path prefix and otherwise default settings. Returns its port. */
async function startNginx(t: TestContext, upstream: string): Promise<number> {
  const directory = TemporaryDirectory.create({ name: "nginx" });
  const [port] = await freePorts(1);
  const temporaryPaths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
  const configuration = `daemon off; master_process off; pid nginx.pid; events {}
    http {
      access_log off;
      ${temporaryPaths.map((name) => `${name}_temp_path ${name};`).join(" ")}
      server {
        listen 127.0.0.1:${port};
        location /kvorum/ {
          auth_basic "operators";
          auth_basic_user_file users;
          proxy_pass ${upstream}/;
        }
      }
    }`;
  writeFileSync(join(directory.path, "nginx.conf"), configuration);
  writeFileSync(
    join(directory.path, "users"),
    `${PROXY_USER.username}:{PLAIN}${PROXY_USER.password}\n`,
  );
  const flags = ["-p", directory.path, "-c", "nginx.conf", "-e", "stderr"];
  const nginx = spawn("nginx", flags, { stdio: ["ignore", "ignore", "inherit"] });
  const closed = once(nginx, "close");
  t.after(async () => {
    nginx.kill("SIGKILL");
    await closed;
    directory.remove();
  });
  while (!(await fetch(`http://127.0.0.1:${port}/kvorum/`).catch(() => null))) {
    assert.equal(nginx.exitCode, null);
    await sleep(20);
  }
  return port!;
}

describe("behind a reverse proxy", { skip: skipWithoutBrowser || skipWithout("nginx") }, () => {
  const fixture = ConsoleCluster.forSuite();

  test("without auth, the token header does not let a page with a public host name write", async () => {
    const put = async (Origin: string, headers = {}) => {
      const init = { method: "PUT", headers: { Origin, ...headers } };
      return (await fetch(`${fixture.member.clientUrl}/api/v1/keys/guarded`, init)).status;
    };
    const token = { "Kvorum-Token": "none" };
    assert.equal(await put(`http://${NAMED_HOST}`, token), 421);
    assert.equal(await put("http://proxy.internal"), 403);
    assert.equal(await put("http://proxy.internal", token), 201);
  });

  test("a user signs in, reloads, edits and follows changes through nginx", async (t) => {
    const key = "//a/../b";
    await fixture.put({ [key]: "old" });
    await fixture.enableAuth();
    const base = `http://${NAMED_HOST}:${await startNginx(t, fixture.member.clientUrl)}/kvorum`;
    const options = { httpCredentials: PROXY_USER, user: ROOT };
    const { page, faults } = await openTab(fixture.browser, `${base}/console`, options);
    t.after(() => page.close());
    await page.goto(`${base}/console/keys?key=${key}`);
    await page.getByRole("button", { name: "Edit" }).click();
    await page.locator(".editable .cm-content").fill("new");
    await page.getByRole("button", { name: "Save" }).click();
    await page.getByText("Saved at revision").waitFor();
    assert.equal(await (await fixture.fetch("GET", `keys?key=${key}`)).text(), "new");
    await page.getByRole("link", { name: "Changes" }).click();
    await page.getByText("Live", { exact: true }).waitFor();
    await fixture.put({ streamed: "Åland" });
    await page.getByText("Åland").waitFor();
    assert.deepEqual(faults, []);
  });
});
