// Exports of `@quorate/locks/internal`: what only our own packages need. Any release may change them.

export type { LockReplica } from './machine/machine.ts'
export { lockName } from './machine/names.ts'
export { defaultSettings, type Settings } from './machine/settings.ts'
