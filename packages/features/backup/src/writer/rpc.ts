/** Calls between a parent and a child process over their IPC channel. */

import type { EventEmitter } from "node:events";
import { BackupError } from "@kvorum/archive";
import { messageOf } from "@kvorum/base";

export type Remote<Calls> = {
  readonly [Name in keyof Calls]: Calls[Name] extends (...args: infer Args) => infer Result
    ? (...args: Args) => Promise<Awaited<Result>>
    : never;
};

type Message =
  | { readonly id: number; readonly method: string; readonly args: unknown[] }
  | { readonly id: number; readonly result: unknown }
  | { readonly id: number; readonly error: string };

export interface Channel extends Pick<EventEmitter, "on"> {
  send(message: Message, callback: (error: Error | null) => void): unknown;
}

/**
 * Serves `handlers` and returns a proxy for calling the other process. Errors cross the channel as
 * BackupErrors.
 * @param closed - resolves with an error when the other process exits. Pending and later calls
 *   reject with that error.
 */
export function connect<Calls>(
  channel: Channel,
  handlers: object,
  closed: Promise<Error>,
): Remote<Calls> {
  const pending = new Map<number, PromiseWithHandlers>();
  let lastId = 0;
  let failure: Error | null = null;
  void closed.then((error) => {
    failure = error;
    for (const { reject } of pending.values()) reject(error);
    pending.clear();
  });
  // Sending fails only if the other side has exited, which `closed` reports.
  const send = (message: Message): void => void channel.send(message, () => {});
  const serve = async (id: number, method: string, args: unknown[]): Promise<void> => {
    try {
      send({ id, result: await Reflect.apply(Reflect.get(handlers, method), handlers, args) });
    } catch (error) {
      send({ id, error: messageOf(error) });
    }
  };
  channel.on("message", (message: Message) => {
    if ("method" in message) return void serve(message.id, message.method, message.args);
    const call = pending.get(message.id);
    pending.delete(message.id);
    if ("error" in message) call?.reject(new BackupError(message.error));
    else call?.resolve(message.result);
  });
  const call = (method: string, args: unknown[]) =>
    new Promise((resolve, reject) => {
      if (failure !== null) return reject(failure);
      pending.set(++lastId, { resolve, reject });
      send({ id: lastId, method, args });
    });
  return new Proxy({} as Remote<Calls>, {
    get: (_target, method: string) =>
      method === "then" ? undefined : (...args: unknown[]) => call(method, args),
  });
}

interface PromiseWithHandlers {
  resolve(result: unknown): void;
  reject(error: Error): void;
}
