/** Returns the address that a name below `in-addr.arpa` or `ip6.arpa` stands for, or null. */
export function addressOfReverseName(labels: readonly string[]): string | null {
  const digits = labels.slice(0, -2).reverse();
  const suffix = labels.slice(-2).join(".");
  if (suffix === "in-addr.arpa") {
    const isByte = (label: string) => /^(?:0|[1-9]\d{0,2})$/.test(label) && Number(label) < 256;
    return digits.length === 4 && digits.every(isByte) ? digits.join(".") : null;
  }
  const isIpv6 =
    suffix === "ip6.arpa" &&
    digits.length === 32 &&
    digits.every((label) => /^[\da-f]$/.test(label));
  return isIpv6 ? digits.join("").match(/.{4}/g)!.join(":") : null;
}
