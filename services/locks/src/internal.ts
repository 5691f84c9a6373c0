// The entry point `@quorate/locks/internal` is only for Quorate's own packages. Any release may change it.

export type { LockReplica } from './machine/machine.ts'
export { lockName } from './machine/names.ts'
export { defaultSettings, type Settings } from './machine/settings.ts'
