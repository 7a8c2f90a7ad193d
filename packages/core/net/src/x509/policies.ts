/**
 * Certificate policy processing (RFC 5280, 6.1). etcd accepts any policy, so this only checks that
 * at least one policy remains valid when a CA requires an explicit policy. The check needs only the
 * deepest level of the policy tree.
 */

import type { Certificate } from "./certificate.ts";

const ANY_POLICY = "551d2000";

/** @param chain - leaf first. The trust anchor's own policy extensions are ignored. */
export function hasValidPolicies(chain: readonly Certificate[]): boolean {
  let valid = new Set([ANY_POLICY]);
  // How many more certificates may follow before each restriction takes effect.
  let untilExplicit = Infinity;
  let untilNoMapping = Infinity;
  let untilNoAnyPolicy = Infinity;
  for (let index = chain.length - 2; index >= 0; index--) {
    const { extensions, subject, issuer } = chain[index]!;
    const { policies, policyMappings } = extensions;
    const isLeaf = index === 0;
    const step = subject === issuer && !isLeaf ? 0 : 1;
    const inherits = policies.includes(ANY_POLICY) && (untilNoAnyPolicy > 0 || step === 0);
    const asserted = policies.filter((policy) => policy !== ANY_POLICY && covers(valid, policy));
    valid = new Set([...asserted, ...(inherits ? valid : [])]);
    if (isLeaf) {
      const isRequired = untilExplicit <= 1 || extensions.requireExplicitPolicy === 0;
      return !isRequired || valid.size > 0;
    }
    const mappings = untilNoMapping > 0 ? policyMappings : [];
    if (mappings.some(({ from, to }) => from === ANY_POLICY || to === ANY_POLICY)) return false;
    const mapped = mappings.filter(({ from }) => covers(valid, from));
    for (const { from } of policyMappings) valid.delete(from);
    for (const { to } of mapped) valid.add(to);
    untilExplicit = Math.min(untilExplicit - step, extensions.requireExplicitPolicy);
    untilNoMapping = Math.min(untilNoMapping - step, extensions.inhibitPolicyMapping);
    untilNoAnyPolicy = Math.min(untilNoAnyPolicy - step, extensions.inhibitAnyPolicy);
  }
  return true;
}

function covers(valid: ReadonlySet<string>, policy: string): boolean {
  return valid.has(policy) || valid.has(ANY_POLICY);
}
