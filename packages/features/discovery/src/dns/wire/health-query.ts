/**
 * The query with which an agent checks a member: `health.kvorum. CH TXT`. The response is NOERROR,
 * or SERVFAIL if the member is isolated.
 */

import { encode } from "dns-packet";
import { parseQuery, type Query, type Question } from "./query.ts";

const NAME = "health.kvorum";

export const healthQuery = (): Query =>
  parseQuery(encode({ questions: [{ name: NAME, type: "TXT", class: "CH" }] }))!;

export const isHealthQuery = ({ isInternetClass, labels }: Question): boolean =>
  !isInternetClass && labels.join(".") === NAME;
