/** `kvorum recover --endpoints`: finds the most advanced of the running survivors. */

import { messageOf } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import { fetchMetrics } from "@kvorum/feature-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { endpointUrl, parseEndpoint, usesTls } from "@kvorum/transport";
import { compareArchive, numbered, RISKS } from "./advice.ts";
import { compareLogs, EXAMINE_ON_HOST, type LogEnd, QUORUM_EXISTS } from "./objection.ts";

/** A learner that is at most this far behind has had a read confirmed by a quorum just now. */
const CURRENT_LAG_SECONDS = 3;

interface Reading {
  readonly url: string;
  readonly id: string | null;
  readonly isLearner: boolean;
  readonly hasLeader: boolean;
  /** Either `last` or `error` is set. */
  readonly last: LogEnd | null;
  readonly error: string | null;
}

export async function compareEndpoints(session: Session): Promise<void> {
  const { endpoints, tls } = await session.connection();
  const urls = endpoints
    .map(parseEndpoint)
    .map((one) => endpointUrl(one, usesTls([one], tls !== null)));
  const members = await Promise.all(urls.map((url) => read(session, url)));
  const table = {
    header: ["endpoint", "id", "role", "last term", "last index", "error"],
    rows: members.map(({ url, id, isLearner, last, error }) => {
      const role = isLearner ? "learner" : "voter";
      return [
        url,
        id ?? "",
        id === null ? "" : role,
        last?.term ?? "",
        last?.index ?? "",
        error ?? "",
      ];
    }),
  };
  const led = members.find(({ hasLeader }) => hasLeader);
  const [best] = members
    .flatMap(({ last, ...member }) => (last === null ? [] : { ...member, last }))
    .sort((a, b) => compareLogs(b.last, a.last));
  if (led !== undefined || best === undefined) {
    session.print({ members, survivor: null }, [table]);
    throw new CommandError(
      ExitCode.Error,
      led === undefined
        ? `no endpoint reports its log; to examine a survivor, ${EXAMINE_ON_HOST}`
        : `${led.url} has a leader, ${QUORUM_EXISTS}`,
    );
  }
  const archive = await compareArchive(session, null, best.last.index);
  const steps = [
    `Stop the member at ${best.url}.`,
    `On its host, run: kvorum recover --data-dir DIRECTORY --if-member ${best.id} --apply`,
    // The endpoint may be a metrics URL or localhost, so it is not a URL to join.
    "Start the recovered member, and join the other hosts, as that command describes.",
  ];
  session.print({ members, survivor: best, archive, steps }, [
    table,
    "",
    `Most advanced: ${best.id} at ${best.url}`,
    `Archive:       ${archive.summary}`,
    ...(members.some(({ last }) => last === null)
      ? [`A member without figures may be further ahead. If its disk survives, ${EXAMINE_ON_HOST}.`]
      : []),
    "",
    "If a majority of the voters is lost permanently:",
    ...numbered(steps),
    "",
    ...RISKS,
  ]);
}

/** Uses the metrics, because a login needs a quorum, and the status lacks uncommitted entries. */
async function read(session: Session, url: string): Promise<Reading> {
  const options = {
    tls: await session.httpTls(),
    timeoutMs: session.flags.durationMs("command-timeout"),
  };
  try {
    const { id, values } = await fetchMetrics(url, options);
    const {
      lastIndex: index,
      lastTerm: term,
      learnerLagSeconds = Number.POSITIVE_INFINITY,
    } = values;
    const isLearner = values["isLearner"] === 1;
    // A learner never times out its leader.
    const hasLeader = isLearner
      ? learnerLagSeconds <= CURRENT_LAG_SECONDS
      : values["hasLeader"] === 1;
    const last = index === undefined || term === undefined ? null : { index, term };
    const error = last === null ? "it does not report the end of its log" : null;
    return { url, id, isLearner, hasLeader, last, error };
  } catch (error) {
    return {
      url,
      id: null,
      isLearner: false,
      hasLeader: false,
      last: null,
      error: messageOf(error),
    };
  }
}
