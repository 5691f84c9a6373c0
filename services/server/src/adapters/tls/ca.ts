// Stores the group's CA. Its certificate and key are a record in the replicated metadata, which lets every
// node issue its own certificate.

import type { OnceOptions, Replica } from '@quorate/core'
import type { Certified } from './certificates.ts'

const recordKey = 'tls/ca'

type MetadataOwner = Pick<Replica, 'metadata'>

/** Returns the CA as this replica knows it; `undefined` if TLS is not enabled. */
export const findCa = ({ metadata }: MetadataOwner): Certified | undefined =>
  metadata.records.get(recordKey) as Certified | undefined

/**
 * The CA that each replica is generating. Concurrent requests share it, because generating many would block
 * the node.
 */
const creations = new WeakMap<MetadataOwner, Promise<Certified>>()

/** Creates the CA unless the group has one. Returns the group's CA. */
export async function ensureCa(replica: MetadataOwner, options: OnceOptions): Promise<Certified> {
  if (!creations.has(replica)) {
    const creation = loadCertificates()
      .then(({ createCa }) => createCa())
      .finally(() => creations.delete(replica))
    creations.set(replica, creation)
  }

  // An existing CA always wins, including one that another node has stored in the meantime.
  const candidate = await creations.get(replica)
  return replica.metadata.update(recordKey, (existing) => (existing ?? candidate) as Certified, options)
}

export const deleteCa = ({ metadata }: MetadataOwner, options: OnceOptions): Promise<undefined> =>
  metadata.update(recordKey, () => undefined, options)

/** Imports certificates.ts on demand, because its X.509 library is slow to load. */
export const loadCertificates = (): Promise<typeof import('./certificates.ts')> => import('./certificates.ts')
