import { test } from "node:test";
import {
  assertVerdicts,
  buildMatrix,
  dialerAccepts,
  kvorumAccepts,
  writeCaseFiles,
} from "@kvorum/net/testing";
import { runWords } from "../testing/run-words.ts";

test("etcdctl v2 accepts or rejects each case of the certificate matrix as Go does", (t) =>
  assertVerdicts(
    buildMatrix(),
    (one) => kvorumAccepts(one, "server"),
    (one) =>
      dialerAccepts(one, (address) => {
        const { caFile, certFile, keyFile } = writeCaseFiles(t, one.files);
        const flags = [
          `--endpoints=https://${address}`,
          "--timeout=60s",
          "--total-timeout=60s",
          `--ca-file=${caFile}`,
          `--cert-file=${certFile}`,
          `--key-file=${keyFile}`,
        ];
        return runWords([...flags, "get", "/key"], { env: { ETCDCTL_API: "2" } });
      }),
  ));
