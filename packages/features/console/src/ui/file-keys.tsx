/** Follows advice about flags, which a member with a configuration file ignores. */
export function FileKeys({ lines }: { lines: readonly string[] }) {
  return (
    <p>
      If the member has a configuration file, add{" "}
      {lines.map((line, index) => (
        <>
          {index > 0 && " and "}
          <code>{line}</code>
        </>
      ))}{" "}
      to that file instead.
    </p>
  );
}
