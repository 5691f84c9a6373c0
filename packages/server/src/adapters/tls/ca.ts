// The certificate authority of a group. It is a record of the replicas' metadata, so each node can certify itself.

import type { Replica } from '@quorate/core'
import type { Certified } from './certificates.ts'

const recordKey = 'tls/ca'

type Host = Pick<Replica, 'metadata'>

/** Returns the CA as this replica knows it; `undefined` if TLS is not enabled. */
export const findCa = ({ metadata }: Host): Certified | undefined =>
  metadata.records.get(recordKey) as Certified | undefined

/** Creations in flight. Concurrent requests share one, because many concurrent creations would block the node. */
const creations = new WeakMap<Host, Promise<Certified>>()

/** Creates the CA unless this replica knows one. Returns the group's CA. */
export async function ensureCa(host: Host, deadlineMs: number): Promise<Certified> {
  const known = findCa(host) ?? creations.get(host)
  if (known !== undefined) return known
  const creation = addCa(host, deadlineMs).finally(() => creations.delete(host))
  creations.set(host, creation)
  return creation
}

async function addCa({ metadata }: Host, deadlineMs: number): Promise<Certified> {
  const created = await (await loadCertificates()).createCa()
  return metadata.update(recordKey, (old) => (old ?? created) as Certified, { deadlineMs })
}

export const deleteCa = ({ metadata }: Host, deadlineMs: number): Promise<undefined> =>
  metadata.update(recordKey, () => undefined, { deadlineMs })

export const loadCertificates = (): Promise<typeof import('./certificates.ts')> => import('./certificates.ts')
