/** A failed request: an RFC 9457 problem document, or a network error in the same shape. */

export interface ProblemDocument {
  readonly code: string;
  readonly title: string;
  /** 0 if there was no response. */
  readonly status: number;
  readonly detail?: string;
  readonly outcome?: "did not happen" | "may have happened";
  readonly [member: string]: unknown;
}

export class Problem extends Error {
  override readonly name = "Problem";
  readonly document: ProblemDocument;
  readonly code: string;
  readonly status: number;

  constructor(document: ProblemDocument) {
    super(document.detail ?? document.title);
    this.document = document;
    this.code = document.code;
    this.status = document.status;
  }

  /** Whether the same request may succeed later. */
  get isTransient(): boolean {
    return [0, 429, 502, 503, 504].includes(this.status);
  }

  /** Whether the member rejected the credentials. A 401 from a reverse proxy does not qualify. */
  get needsSignIn(): boolean {
    return this.status === 401 && this.code !== "Http";
  }

  /** The detail, or an empty string if it only repeats the title. */
  get extraDetail(): string {
    const detail = this.message.replace(/^etcdserver: /, "");
    return detail.toLowerCase() === this.document.title.toLowerCase() ? "" : detail;
  }

  get mayHaveHappened(): boolean {
    return this.document.outcome === "may have happened";
  }
}

export function isProblem(error: unknown, ...codes: readonly string[]): error is Problem {
  return error instanceof Problem && codes.includes(error.code);
}

const unknownOutcome = (isRead: boolean) => (isRead ? "did not happen" : "may have happened");

export function networkProblem(isRead: boolean): Problem {
  return new Problem({
    code: "Unreachable",
    status: 0,
    title: "Cannot reach the member",
    detail: "Check that it is running, or open the console on another member.",
    outcome: unknownOutcome(isRead),
  });
}

export function timeoutProblem(timeoutMs: number, isRead: boolean): Problem {
  return new Problem({
    code: "NoResponse",
    status: 0,
    title: `No response within ${timeoutMs / 1000} seconds`,
    outcome: unknownOutcome(isRead),
  });
}

/** Puts `title` before an error's message, and keeps the outcome of a `Problem`. */
export function withTitle(title: string, cause: unknown): Problem {
  if (!(cause instanceof Problem)) {
    const detail = cause instanceof Error ? cause.message : String(cause);
    return new Problem({ code: "Failed", status: 0, title, detail });
  }
  const detail = [cause.document.title, cause.extraDetail].filter(Boolean).join("\n");
  return new Problem({ ...cause.document, title, detail });
}

/** Resolves with null if the request fails with one of `codes`, such as `LeaseNotFound`. */
export function orNull<Result>(request: Promise<Result>, ...codes: readonly string[]) {
  return request.catch((error) => (isProblem(error, ...codes) ? null : Promise.reject(error)));
}

/**
 * Converts an error response to a Problem. The response may also be the error page of a reverse
 * proxy.
 */
export async function problemOf(response: Response, isRead: boolean): Promise<Problem> {
  const { status, headers } = response;
  if (headers.get("Content-Type") === "application/problem+json") {
    // The member sends its 401 as a 403, so that the browser keeps the password of a reverse proxy.
    const isChallenge = headers.has("WWW-Authenticate");
    const document: ProblemDocument = await response.json();
    // A schema's rejection has the general code of an invalid request.
    const isViolation = /^the value of .* violates the schema of /s.test(document.detail ?? "");
    return new Problem({
      ...document,
      ...(isChallenge && { status: 401 }),
      ...(isViolation && { title: "The value does not match its schema" }),
    });
  }
  return new Problem({
    code: "Http",
    status,
    title: `The request failed with status ${status}`,
    detail: (await response.text()).slice(0, 300),
    outcome: unknownOutcome(isRead || status < 500),
  });
}
