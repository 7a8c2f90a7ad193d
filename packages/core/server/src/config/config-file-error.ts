/** Thrown if the configuration file cannot be used. */
export class ConfigFileError extends Error {
  override readonly name = "ConfigFileError";
  /** Whether to print the message on stderr instead of logging `failed to verify flags`. */
  readonly plain: boolean;
  /** The key whose value was rejected. Set only if etcd's error message does not name the key. */
  readonly key: string | undefined;

  constructor(message: string, plain = false, key?: string) {
    super(message);
    this.plain = plain;
    this.key = key;
  }
}
