const ERRNO_TEXTS: { readonly [code: string]: string } = {
  ENOENT: "no such file or directory",
  EACCES: "permission denied",
  EISDIR: "is a directory",
  ENOTDIR: "not a directory",
  EEXIST: "file exists",
  ENOSPC: "no space left on device",
  EROFS: "read-only file system",
};

/** Returns Go's error message for a failed system call. */
export function errnoText(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return ERRNO_TEXTS[(error as NodeJS.ErrnoException).code ?? ""] ?? error.message;
}
