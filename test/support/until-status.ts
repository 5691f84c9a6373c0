import type { Status } from '@quorate/client'
import type { ClusterNode } from '@quorate/testkit'
import { port } from './service-process.ts'
import { waitForValue } from './wait-until.ts'

/**
 * Waits until the service on a node of a real cluster responds with a status that fulfils a condition, and
 * returns it.
 */
export function untilStatus(node: ClusterNode, holds: (status: Status) => boolean): Promise<Status> {
  const read = async (): Promise<Status | undefined> => {
    const { stdout } = await node.exec('curl', [
      '--fail',
      '--silent',
      `127.0.0.1:${port}/queries/admin/status`,
    ])
    return stdout === '' ? undefined : JSON.parse(stdout).result
  }
  return waitForValue(read, holds)
}
