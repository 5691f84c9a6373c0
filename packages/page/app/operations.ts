// Names the operations of our services as targets. A target is a path, and for an operation also its input as JSON after
// a `#`. It is a string, so that hooks can compare it with the last one.

import type { JobsOperations, LocksOperations, ServiceTypes, StoreOperations } from '@quorate/client'
import type { InputOf } from '@quorate/client/base'

function targetsOf<Types extends Pick<ServiceTypes, 'commands' | 'queries' | 'watches'>>(namespace: string) {
  const target =
    <Kind extends keyof Types & string>(kind: Kind) =>
    <Name extends keyof Types[Kind] & string>(name: Name, input: InputOf<Types[Kind][Name]>): string =>
      `${kind}/${namespace}/${name}#${JSON.stringify(input) ?? ''}`
  return { command: target('commands'), query: target('queries'), watch: target('watches') }
}

export const jobs = targetsOf<JobsOperations>('jobs')
export const locks = targetsOf<LocksOperations>('locks')
export const store = targetsOf<StoreOperations>('store')

/** Returns the target that reads from the node's own state, even without a majority. */
export const stale = (target: string): string =>
  target.replace(/^[^#]*/, (url) => `${url}${url.includes('?') ? '&' : '?'}stale=true`)
