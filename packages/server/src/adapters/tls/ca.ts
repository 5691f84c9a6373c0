// The certificate authority of a group. It is a record of the replicas' metadata, so each node can certify
// itself.

import type { OnceOptions, Replica } from '@quorate/core'
import type { Certified } from './certificates.ts'

const recordKey = 'tls/ca'

type Host = Pick<Replica, 'metadata'>

/** Returns the CA as this replica knows it; `undefined` if TLS is not enabled. */
export const findCa = ({ metadata }: Host): Certified | undefined =>
  metadata.records.get(recordKey) as Certified | undefined

/**
 * Creations in flight. Concurrent requests share one, because many concurrent creations would block the node.
 */
const creations = new WeakMap<Host, Promise<Certified>>()

/** Creates the CA unless the group has one. Returns the group's CA. */
export async function ensureCa(host: Host, call: OnceOptions): Promise<Certified> {
  if (!creations.has(host)) {
    creations.set(
      host,
      loadCertificates()
        .then(({ createCa }) => createCa())
        .finally(() => creations.delete(host)),
    )
  }
  const created = await creations.get(host)
  return host.metadata.update(recordKey, (old) => (old ?? created) as Certified, call)
}

export const deleteCa = ({ metadata }: Host, call: OnceOptions): Promise<undefined> =>
  metadata.update(recordKey, () => undefined, call)

export const loadCertificates = (): Promise<typeof import('./certificates.ts')> => import('./certificates.ts')
