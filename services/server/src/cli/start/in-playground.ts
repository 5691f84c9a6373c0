// The development mode of `startNode`. It runs three nodes in this process, together with the playground, a
// web page from which the developer can crash and disconnect them.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Machine } from '@quorate/core'
import { socketUrl } from '../../adapters/http/listen.ts'
import type { DevOptions } from '../../node/dev-group.ts'
import type { OpenNode } from '../../node/node.ts'
import type { Service } from '../../service/define-service.ts'
import { nodeids } from '../playground/playground.ts'
import { SavedData } from '../playground/saved-data.ts'
import { servePlayground } from '../playground/serve.ts'
import { type Disks, openMemoryStage } from '../playground/stage.ts'
import type { RunOptions } from './options.ts'

/** The port on which the `quorate` CLI looks for a node. */
const defaultPort = 8090

/** A temporary directory for the nodes' operator sockets. Disposing of it deletes it. */
interface SocketDirectory extends Disposable {
  pathOf(nodeid: number): string
}

/** Runs the nodes and the playground until `options.closing` fires. */
export async function runInPlayground<M extends Machine>(
  service: Service<M>,
  options: RunOptions<M>,
): Promise<void> {
  const { group, port = defaultPort, storage, log } = options

  using sockets = options.operator === null ? null : createSocketDirectory()
  const urls = sockets === null ? [] : nodeids.map(sockets.pathOf).map(socketUrl)
  const savedData = storage === undefined ? null : new SavedData(storage, group, service.machine, log)

  // The application sees node 1. This is set before `onStart`, and again whenever that node restarts.
  let firstNode: OpenNode<M>

  const devOptions: DevOptions<M> = {
    ...toDevOptions(options),
    port,
    async onOpen(node) {
      const { nodeid } = node.service
      if (nodeid === 1) firstNode = node
      if (sockets !== null) await node.listenForOperator(sockets.pathOf(nodeid))
    },
  }

  await servePlayground({
    openStage(playgroundUrl) {
      const open = (disks?: Disks) => openMemoryStage(service, { ...devOptions, playgroundUrl }, disks)
      return savedData === null ? open() : savedData.openStage(open)
    },
    savedToken: savedData?.token,
    port,
    log,
    signal: options.closing,
    examples: options.examples,
    load: async () => options.onStart({ urls, node: () => firstNode }),
  })
}

function toDevOptions<M extends Machine>(options: RunOptions<M>): DevOptions<M> {
  const { group, host = '127.0.0.1', prefix, tls = null, log } = options

  return {
    group,
    host,
    tls,
    log,
    insecure: options.insecure ?? false,
    // Admit the developer's own web page, which is served from another port, such as Vite's 5173.
    allowedHosts: [...(options.allowedHosts ?? []), 'localhost', '127.0.0.1'],
    isQuiet: true,
    showsBugs: true,
    ...(prefix && { prefix }),
  }
}

function createSocketDirectory(): SocketDirectory {
  // A socket path is limited to about 100 bytes, so the data directory may be too deep to hold the sockets.
  const directory = mkdtempSync(join(tmpdir(), 'quorate-'))

  return {
    pathOf: (nodeid) => join(directory, `operator-${nodeid}`),
    [Symbol.dispose]: () => rmSync(directory, { recursive: true, force: true }),
  }
}
