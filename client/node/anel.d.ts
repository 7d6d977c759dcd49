/// <reference types="node" />

/** Addresses such as "10.0.0.1:5001,10.0.0.2:5001" or "127.0.0.1:5001..5005". */
export type Addresses = string | readonly string[];

export class AnelError extends Error {
  private constructor();
  /** A reject code of the protocol, `idempotency_conflict`, `would_block` or `closed`. */
  code: string;
  /** True if the message may have been stored. Otherwise it was not, and sending it again creates no duplicate. */
  unknown: boolean;
  /** For a client's `other_history`, the lost sequences: the first, if it is known, and the last that was acknowledged. */
  lost?: { first: number | null; last: number };
  /** For a reader whose next messages are missing, damaged or replaced, the sequence at which to go on. */
  resume?: number;
}

/** Stores messages exactly once, in the order of the calls. It connects with the first message. */
export class Client {
  /**
   * @param options.name the prefix of the random client id, 1 to 47 bytes. The default comes from the key, or is "node".
   * @param options.keyFile the path of a file from `anel key new`.
   * @throws TypeError if an argument is invalid, or the error from reading the key file.
   */
  constructor(nodes: Addresses, options?: { name?: string | undefined; keyFile?: string | undefined });
  /**
   * Resolves once the message is durable, however long that takes. `sequence` may be null if an ack was lost.
   * @param options.idempotencyKey 1 to 255 bytes that name the event, such as "order-17". The message is stored only once
   *   for its key, even if another process repeats the call, and a repeat returns the original sequence. The ring
   *   remembers each key for at least two minutes, and always the last 100,000. It shares them with plain text's `key=`.
   *   The message is stored after all messages
   *   that were durable before the call, and before all that are sent after it resolves. It is not ordered with messages
   *   that are pending at the same time.
   * @throws AnelError `idempotency_conflict` (the key was used for a different message), `too_large`, `would_block`,
   *   `session_retired` or `other_history`, after which the client continues; `closed`, `other_ledger`, `wrong_name`, `needs_key`,
   *   `conflict` or `malformed`, after which every call fails.
   */
  send(message: string | Uint8Array, options?: { idempotencyKey?: string | undefined }): Promise<{ sequence: number | null }>;
  /**
   * Waits for pending sends, and ends the session. After `timeoutMs` (10,000 by default), they fail with `closed`.
   * @throws AnelError `other_history` if a restore has lost acknowledged messages, and no send has failed with that. The
   *   client also emits a process warning with this `code` as soon as it learns of the loss.
   */
  close(timeoutMs?: number): Promise<void>;
}

export interface Message {
  sequence: number;
  payload: Buffer;
  /** Pass this as `start` to resume after this message. */
  cursor: string;
  round: number;
  /** When the round was written. */
  time: Date;
  /** The node that received the message. */
  node: number;
  /** Null in the `classic` format, which does not store it. */
  clientId: string | null;
}

/** Reads each durable message once and in order, and waits for new ones. Use it in one loop at a time. */
export class Reader implements AsyncIterable<Message> {
  /**
   * @param options.start "oldest", "end" (as of the first read), a cursor, or the first sequence to read. By default, the reader
   *   starts where its name is, or else at the oldest message.
   * @param options.name commits the cursor under this name, so that retention keeps all unread messages. A start at a cursor,
   *   a sequence or "oldest" moves the name there, also backward; "end" applies only to a new name. A message counts as handled
   *   once the loop asks for the next one. A reader that starts under the name takes it over, and the earlier one stops with
   *   `name_refused`.
   * @param options.keyFile the path of a file from `anel key new`.
   * @throws TypeError if an argument is invalid, or the error from reading the key file.
   */
  constructor(feeds: Addresses, options?: { start?: string | number | undefined; name?: string | undefined; keyFile?: string | undefined });
  /** @throws AnelError `removed`, `damaged`, `other_history`, `other_ledger`, `name_refused`, `needs_key` or `malformed`. */
  [Symbol.asyncIterator](): AsyncIterator<Message>;
  /**
   * Marks all messages yielded so far as handled, also after the loop has ended. Call this before a named reader exits, or
   * a start from its name repeats the last few messages.
   * @returns false if no node has confirmed it within `timeoutMs` (10,000 by default).
   * @throws AnelError `name_refused`, `other_history` or `other_ledger`.
   */
  done(timeoutMs?: number): Promise<boolean>;
  /**
   * Ends the loop, even while it waits for a message. Unless `done` came last, a named reader then takes up to a second to find out whether another
   * one has taken over its name, and emits a process warning if so. The promise never rejects.
   */
  close(): Promise<void>;
}
