// Downloads a backup of a running group.

import { throwIfAborted } from './base/abort.ts'
import { errorOf, ServiceError } from './base/errors.ts'
import { type ClientOptions, clientOptionNames, Nodes } from './base/nodes.ts'
import { checkOptions } from './base/options.ts'

export interface BackupOptions extends ClientOptions {
  /** Aborts the download, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Streams a backup from the first node that has a majority. The backup contains everything that was confirmed
 * before the first chunk was requested. Save it with `writeBackup` from `@quorate/storage`, which checks that
 * it is complete.
 *
 * @throws {ServiceError} `identity-needed` or `forbidden` if the client is not authenticated as an operator,
 * `unavailable` if no node can respond, or `interrupted` if the node or connection fails during the download
 * @throws {TypeError} if a URL is invalid, or would expose the token (see `allowTokenOverHttp`)
 */
export async function* downloadBackup(options: BackupOptions): AsyncGenerator<Uint8Array> {
  checkOptions(options, { ...clientOptionNames, signal: true })
  const { urls, signal, ...nodesOptions } = options
  const nodes = new Nodes(urls, nodesOptions)

  try {
    const response = await nodes.ask(() => ({ method: 'GET', path: '/backup' }), { signal })
    if (response.stream === undefined) throw errorOf(response)

    try {
      // A backup is always downloaded over HTTP, so its chunks are bytes and never strings.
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
