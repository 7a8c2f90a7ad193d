/** A rule is a pure function from evidence to findings. */

import type { Evidence, MemberEvidence, Values } from "../evidence/evidence.ts";

export interface Finding {
  readonly check: string;
  readonly severity: "warning" | "critical";
  readonly summary: string;
  readonly evidence: string;
  readonly cause: string;
  /** The recommended action, in prose. */
  readonly advice: string;
  /** The shell commands that carry out the advice. Upper-case words are placeholders. */
  readonly commands: readonly string[];
}

export interface Report {
  find(finding: Omit<Finding, "check">): void;
  /**
   * Records that the rule had evidence to examine. If this is never called, the result is "not
   * checked".
   */
  examined(): void;
  /** Records something that could not be checked. */
  skip(reason: string): void;
}

export interface Rule {
  readonly id: string;
  readonly title: string;
  run(evidence: Evidence, report: Report): void;
}

/** A member that responded at the end of the window. */
export interface Reached extends MemberEvidence {
  readonly after: Values;
}

export function reached(evidence: Evidence): Reached[] {
  return evidence.members.filter((member): member is Reached => member.after !== null);
}

/** Calls `check` for each member that reported all of `names`, and skips the others. */
export function eachMember<const Name extends string>(
  evidence: Evidence,
  report: Report,
  names: readonly Name[],
  check: (member: Reached, values: Values & Record<Name, number>) => void,
): void {
  for (const member of evidence.members) {
    const { after } = member;
    if (after === null) report.skip(`${member.name}: ${member.skipped ?? "no response"}`);
    else if (names.some((name) => after[name] === undefined)) {
      report.skip(`${member.name}: metrics are not available`);
    } else {
      report.examined();
      check(member as Reached, after as Values & Record<Name, number>);
    }
  }
}

/**
 * Whether the metrics in both readings come from the same process, so that counters can be
 * subtracted.
 */
export function isContinuous({ before, after }: MemberEvidence): boolean {
  const [first, second] = [before?.["startSeconds"], after?.["startSeconds"]];
  // Go derives the start time from the boot time, which can shift by a second.
  return first !== undefined && second !== undefined && Math.abs(second - first) <= 1;
}

/**
 * Returns a counter's increase during the window, or 0 if it is unknown. A labeled counter is
 * absent until it is first incremented.
 */
export function increase(member: MemberEvidence, name: string): number {
  if (!isContinuous(member)) return 0;
  return (member.after![name] ?? 0) - (member.before![name] ?? 0);
}

/** Groups the members by a property. Members for which it is unknown are omitted. */
export function groupBy<Member extends MemberEvidence>(
  members: readonly Member[],
  property: (member: Member) => string | null | undefined,
): Map<string, Member[]> {
  const groups = new Map<string, Member[]>();
  for (const member of members) {
    const value = property(member);
    if (value !== null && value !== undefined)
      groups.set(value, [...(groups.get(value) ?? []), member]);
  }
  return groups;
}
