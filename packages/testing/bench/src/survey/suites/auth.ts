/** Users, roles and tokens, over gRPC and HTTP. The member's CPU time counts. */

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { authpb } from "@kvorum/proto";
import { auth, kv } from "@kvorum/transport";
import type { Grpc } from "../grpc-client.ts";
import { base64, jsonRange } from "../json-gateway.ts";
import { bytes, keyOf, prefixRange, repeat, VALUE } from "../loops.ts";
import type { Served, Side } from "../side.ts";
import type { Suite } from "../suite.ts";

const password = "secret";

async function serveWithAuth(side: Side, flags: readonly string[] = []): Promise<Served> {
  const served = await side.serve(["--bcrypt-cost=4", "--auth-token-ttl=3600", ...flags]);
  await served.grpc.send(auth.userAdd, { name: "root", password });
  await served.grpc.send(auth.userGrantRole, { user: "root", role: "root" });
  await served.grpc.send(auth.enable, {});
  return served;
}

const tokenOf = async (grpc: Grpc, name: string) =>
  (await grpc.call(auth.authenticate, { name, password })).token;

const grant = (grpc: Grpc, name: string, prefix: string) =>
  grpc.send(auth.roleGrantPermission, {
    name,
    perm: { permType: authpb.PermissionType.READWRITE, ...prefixRange(prefix) },
  });

const accounts: Suite = {
  name: "accounts",
  async start(side) {
    const { grpc } = await serveWithAuth(side);
    const root = grpc.withToken(await tokenOf(grpc, "root"));
    return async (t) => {
      const size = t.size(30);
      const name = (i: number) => keyOf(t.label, i % size);
      const folder = (role: number, i: number) => `${name(role)}/${i % 5}/`;
      const each = (title: string, call: (i: number) => Promise<unknown>) =>
        t.time(title, { size }, () => repeat(size, 1, call));
      await each("auth: add a role, 5 grants and a user", async (i) => {
        await root.send(auth.roleAdd, { name: name(i) });
        for (let j = 0; j < 5; j++) await grant(root, name(i), folder(i, j));
        await root.send(auth.userAdd, { name: name(i), password });
        await root.send(auth.userGrantRole, { user: name(i), role: name(i) });
      });
      await t.prepare(() => root.send(auth.userAdd, { name: t.label, password }));
      await each("auth: grant every role to one user", (i) =>
        root.send(auth.userGrantRole, { user: t.label, role: name(i) }),
      );
      // Each user logs in once, because Kvorum does not hash a password that it has already verified.
      const logins = Math.min(size, t.fixed(100));
      await t.time("auth: log in", { size, units: logins }, () =>
        repeat(logins, 4, (i) => tokenOf(grpc, name(i))),
      );
      const user = grpc.withToken(await t.prepare(() => tokenOf(grpc, t.label)));
      const units = t.fixed(2000);
      await t.time("auth: put as that user", { size, units }, () =>
        repeat(units, 50, (i) =>
          user.send(kv.put, { key: bytes(`${folder(i, i >> 3)}k`), value: VALUE }),
        ),
      );
      await t.time("auth: range as that user", { size, units }, () =>
        repeat(units, 50, (i) => user.send(kv.range, prefixRange(folder(i, i >> 3)))),
      );
      await each("auth: delete a role and a user", async (i) => {
        await root.send(auth.roleDelete, { role: name(i) });
        await root.send(auth.userDelete, { name: name(i) });
      });
    };
  },
};

function jwtFlags(side: Side): string[] {
  const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const [publicPath, privatePath] = [side.path("public.pem"), side.path("private.pem")];
  writeFileSync(publicPath, publicKey.export({ type: "spki", format: "pem" }));
  writeFileSync(privatePath, privateKey.export({ type: "pkcs8", format: "pem" }), { mode: 0o600 });
  return [
    `--auth-token=jwt,pub-key=${publicPath},priv-key=${privatePath},sign-method=RS256,ttl=1h`,
  ];
}

const tokenSuite = (kind: string, flagsOf: (side: Side) => string[]): Suite => ({
  name: kind,
  async start(side) {
    const { grpc, http } = await serveWithAuth(side, flagsOf(side));
    return async (t) => {
      const size = t.size(10);
      const role = (i: number) => keyOf(t.label, i % size);
      const folder = (i: number) => `${role(i)}/${Math.floor(i / size) % 10}/`;
      const token = await t.prepare(async () => {
        // Every change of users or roles invalidates all JWTs, so auth is off during the changes.
        await grpc.withToken(await tokenOf(grpc, "root")).send(auth.disable, {});
        await grpc.send(auth.userAdd, { name: t.label, password });
        await repeat(size, 16, (i) => grpc.send(auth.roleAdd, { name: role(i) }));
        await repeat(size * 10, 16, (i) => grant(grpc, role(i), folder(i)));
        await repeat(size, 16, (i) =>
          grpc.send(auth.userGrantRole, { user: t.label, role: role(i) }),
        );
        await grpc.send(auth.enable, {});
        return await tokenOf(grpc, t.label);
      });
      const units = t.fixed(2000);
      const many = (name: string, call: (i: number) => Promise<unknown>) =>
        t.time(`${kind}: ${name}, many roles`, { size, units }, () => repeat(units, 32, call));
      const post = (path: string, body: object) =>
        http.send("POST", path, body, { authorization: token });
      const jsonRead = (i: number) => post("/v3/kv/range", jsonRange(folder(i)));
      const plainRead = (i: number) =>
        http.send("GET", `/api/v1/range?prefix=${folder(i)}`, undefined, {
          authorization: `Bearer ${token}`,
        });
      const [user, value] = [grpc.withToken(token), base64(VALUE)];
      await many("json put", (i) => post("/v3/kv/put", { key: base64(`${folder(i)}k`), value }));
      await many("json range", jsonRead);
      await many("gRPC range", (i) => user.send(kv.range, prefixRange(folder(i))));
      await many("plain get", side.isKvorum ? plainRead : jsonRead);
      const logins = t.fixed(100);
      await t.time(`${kind}: json log in`, { size, units: logins }, () =>
        repeat(logins, 4, async () => {
          const login = await http.json<{ token?: string }>("POST", "/v3/auth/authenticate", {
            name: t.label,
            password,
          });
          assert.ok(login.token);
        }),
      );
    };
  },
});

export const authSuites: readonly Suite[] = [
  accounts,
  tokenSuite("simple token", () => []),
  tokenSuite("JWT", jwtFlags),
];
