/** The configuration file cannot be used. */
export class ConfigFileError extends Error {
  override readonly name = "ConfigFileError";
  /** Whether to print the message on stderr instead of logging `failed to verify flags`. */
  readonly plain: boolean;
  /** The key of the rejected value, if etcd's message does not name it. */
  readonly key: string | undefined;

  constructor(message: string, plain = false, key?: string) {
    super(message);
    this.plain = plain;
    this.key = key;
  }
}
