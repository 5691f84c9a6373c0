// Downloads a backup of a running group.

import { checkSignalOption, throwIfAborted } from './base/abort.ts'
import { errorOf, ServiceError } from './base/errors.ts'
import { type ClientOptions, Nodes } from './base/nodes.ts'

export interface BackupOptions extends ClientOptions {
  /** Aborts the download, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Yields the bytes of a backup, from the first node that has a majority. It contains everything that was
 * confirmed before the first block was requested. Save the bytes with `writeBackup` of `@quorate/storage`,
 * which checks that they are complete.
 *
 * @throws {ServiceError} `identity-needed` or `forbidden`: the client is not a proven operator;
 * `unavailable`: no node can respond; `interrupted`: the node or its connection failed during the download
 */
export async function* downloadBackup(options: BackupOptions): AsyncGenerator<Uint8Array> {
  checkSignalOption(options)
  const { urls, signal } = options
  const nodes = new Nodes(urls, options)
  try {
    const response = await nodes.ask(() => ({ method: 'GET', path: '/backup' }), { signal })
    if (response.stream === undefined) throw errorOf(response)
    try {
      // A backup always uses HTTP.
      yield* response.stream as AsyncIterable<Uint8Array>
    } catch (cause) {
      throwIfAborted(signal)
      const message = `The backup from ${response.url} was interrupted before its end. Try again. If it fails again, see the log of that node`
      throw new ServiceError('interrupted', message, { cause })
    }
  } finally {
    nodes.close()
  }
}
