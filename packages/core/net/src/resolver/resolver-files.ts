/** Parsers for hosts(5) and resolv.conf(5). */

export interface ResolverConfig {
  /** The search list: domains that are appended to a relative name, in order. */
  readonly domains: readonly string[];
  /** `ndots`: a name with fewer dots is tried in the search domains first. */
  readonly minDots: number;
  /** How long to wait for one name server. */
  readonly timeoutSeconds: number;
  /** How many times to query each name server. */
  readonly attempts: number;
}

/** Parses resolv.conf, with the same defaults and limits as the C library. */
export function parseResolverConfig(text: string): ResolverConfig {
  let domains: readonly string[] = [];
  const options = new Map<string, number>();
  for (const line of text.split(/\r?\n/)) {
    const [keyword, ...words] = line
      .replace(/[#;].*$/, "")
      .trim()
      .split(/\s+/);
    // The last `search` or `domain` line takes precedence.
    if (keyword === "search") domains = words;
    else if (keyword === "domain") domains = words.slice(0, 1);
    else if (keyword === "options") {
      for (const word of words) {
        const option = /^(\w+):(\d+)$/.exec(word);
        if (option !== null) options.set(option[1]!, Number(option[2]));
      }
    }
  }
  return {
    domains: domains.map(withoutLastDot).filter((domain) => domain !== ""),
    minDots: Math.min(options.get("ndots") ?? 1, 15),
    timeoutSeconds: Math.min(Math.max(options.get("timeout") ?? 5, 1), 30),
    attempts: Math.min(Math.max(options.get("attempts") ?? 2, 1), 5),
  };
}

/** The fully qualified names to query for `name`, in order. */
export function candidateNames(
  name: string,
  { domains, minDots }: ResolverConfig,
): readonly string[] {
  if (name.endsWith(".")) return [withoutLastDot(name)];
  const found = domains.map((domain) => `${name}.${domain}`);
  const dots = name.split(".").length - 1;
  return dots >= minDots ? [name, ...found] : [...found, name];
}

/** The addresses that a hosts file lists for a name. */
export function hostsAddresses(text: string, name: string): readonly string[] {
  const wanted = withoutLastDot(name).toLowerCase();
  const addresses: string[] = [];
  for (const line of text.split(/\r?\n/)) {
    const [address, ...names] = line.replace(/#.*$/, "").trim().split(/\s+/);
    const isMeant = names.some((one) => withoutLastDot(one).toLowerCase() === wanted);
    if (isMeant && address !== undefined) addresses.push(address);
  }
  return addresses;
}

/** The names that a hosts file lists for an address, from all matching lines. */
export function hostsNames(text: string, address: string): readonly string[] {
  const wanted = canonicalAddress(address);
  return text.split(/\r?\n/).flatMap((line) => {
    const [listed, ...names] = line.replace(/#.*$/, "").trim().split(/\s+/);
    return canonicalAddress(listed!) === wanted ? names : [];
  });
}

/** Normalizes an address, because an IPv6 address can be written in many ways. */
function canonicalAddress(address: string): string {
  if (!address.includes(":")) return address;
  const url = `http://[${address}]`;
  return URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : address.toLowerCase();
}

function withoutLastDot(name: string): string {
  return name.endsWith(".") ? name.slice(0, -1) : name;
}
