/** TLS connections and logins that succeed or fail, each from a new address. */

import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { etcdserverpb } from "@kvorum/proto";
import { pause } from "@kvorum/testkit";
import { call, compact, sourceAddress } from "./requests.ts";
import type { Scenario } from "./rounds.ts";

const TOKEN_TTL_SECONDS = 5;

/** Sends a request, and waits until the member closes or resets the connection. */
const exchange = (socket: Socket) =>
  new Promise((resolve) =>
    socket.on("error", resolve).on("close", resolve).resume().write("GET /health HTTP/1.0\r\n\r\n"),
  );

export const connections =
  (tokens: "simple" | "jwt"): Scenario =>
  async (fixture) => {
    const { flags, keyPath, tls } = fixture.certificates();
    const tokenFlags =
      tokens === "jwt"
        ? [`--auth-token=jwt,priv-key=${keyPath},sign-method=ES256`]
        : ["--auth-token-sharing"];
    const cluster = await fixture.cluster(
      [
        [
          ...tokenFlags,
          `--auth-token-ttl=${TOKEN_TTL_SECONDS}`,
          "--bcrypt-cost=4",
          "--usage-tracking",
          `--audit-log-path=${fixture.path("audit.log")}`,
        ],
      ],
      { hasTls: true, flags },
    );
    const { clientUrl, tlsClientUrl, place } = cluster.members[0]!;
    const etcd = fixture.client(tlsClientUrl!, { tls });
    const { auth } = etcd;
    await auth.addUser("root", "secret");
    await auth.grantRole("root", "root");
    await auth.enable();
    const target = (n: number) => ({
      host: place.host,
      port: place.tlsClientPort!,
      localAddress: sourceAddress(n),
    });
    const logInUrl = `${clientUrl}/v3/auth/authenticate`;
    return {
      concurrent: {
        async grpc(n, collect) {
          const session = connectHttp2(tlsClientUrl!, { ...target(n), ...tls });
          const stream = session.request({
            ":method": "POST",
            ":path": "/etcdserverpb.Watch/Watch",
            "content-type": "application/grpc",
            "user-agent": `agent${n}`,
          });
          const message = etcdserverpb.encodeWatchRequest({
            createRequest: { key: Buffer.from(`${n}`) },
          });
          stream.write(Buffer.from([0, 0, 0, 0, message.length, ...message]));
          await once(stream, "data");
          await collect();
          session.destroy();
        },
        https: (n, collect) =>
          Promise.all([exchange(connectTls({ ...target(n), ...tls })), collect()]),
        missingCertificates: (n, collect) =>
          Promise.all([exchange(connectTls({ ...target(n), ca: tls.ca })), collect()]),
        plaintext: (n, collect) => Promise.all([exchange(connect(target(n))), collect()]),
        wrongPasswords: (n, collect) =>
          Promise.all([
            call(
              "POST",
              logInUrl,
              { name: `unknown${n}`, password: "wrong" },
              { localAddress: sourceAddress(n), accepts: 400 },
            ),
            collect(),
          ]),
        async logins(n, collect) {
          const { token } = (
            await call(
              "POST",
              logInUrl,
              { name: "root", password: "secret" },
              { localAddress: sourceAddress(n) },
            )
          ).json();
          // On a slow host, the token may have expired already.
          await call(
            "POST",
            `${clientUrl}/v3/kv/range`,
            { key: btoa("a") },
            { headers: { authorization: token }, accepts: 401 },
          );
          await collect();
        },
      },
      serial: {
        async users(n, collect) {
          const [user, role] = [`u${n}`, `r${n}`];
          await auth.addUser(user, `p${n}`);
          await auth.addRole(role);
          await auth.grantPermission(role, "read", "a");
          await auth.grantRole(user, role);
          await call("GET", `${clientUrl}/api/v1/keys/a`, "", {
            auth: `${user}:p${n}`,
            accepts: 404,
          });
          await collect();
          await auth.deleteUser(user);
          await auth.deleteRole(role);
        },
      },
      async settle() {
        await pause(TOKEN_TTL_SECONDS * 1000);
        await compact(etcd);
      },
    };
  };
