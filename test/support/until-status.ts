import type { Status } from '@quorate/client'
import type { ClusterNode } from '@quorate/testkit'
import { port } from './service-process.ts'
import { waitForValue } from './wait-until.ts'

/** Polls the service on a cluster node until its status meets `condition`, and returns that status. */
export function untilStatus(node: ClusterNode, condition: (status: Status) => boolean): Promise<Status> {
  return waitForValue(() => fetchStatus(node), condition)
}

/** Returns `undefined` if the service is unreachable or responds with an error. */
async function fetchStatus(node: ClusterNode): Promise<Status | undefined> {
  const url = `127.0.0.1:${port}/queries/admin/status`
  const { stdout } = await node.exec('curl', ['--fail', '--silent', url])
  return stdout === '' ? undefined : JSON.parse(stdout).result
}
