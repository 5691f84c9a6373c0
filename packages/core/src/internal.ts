// Exports of `@quorate/core/internal`: what only our own packages need. Any release may change them.

export { isUserName, userShare } from './machine/caller.ts'
export { nextCronTimes } from './machine/cron/cron.ts'
export { defaultMachineLimits } from './machine/define-machine.ts'
export { parseInput } from './machine/input-schemas.ts'
export { settingRecordKey } from './machine/metadata.ts'
export { recordReads } from './machine/reads/read-set.ts'
export { Readers } from './machine/reads/readers.ts'
export { Selection } from './machine/reads/selection.ts'
export { SettingsSchema } from './machine/settings/schema.ts'
export { describeRing } from './model/identity.ts'
export { defaultReplicaLimits, defaultReplicaTimeouts } from './model/limits-and-timeouts.ts'
export { checkSignalOption } from './replica/call-options.ts'
