// Exports of `@quorate/server/conventions`: optional helpers, with which a service behaves like locks, jobs
// and the store.

export { checkUnrestricted } from './access/prefixes.ts'
export { condition } from './adapters/http/conditions.ts'
export { hasShare } from './overload/limits.ts'
export { cliName } from './service/cli-name.ts'
export { pageLengthMax, reportNames } from './service/pages.ts'
export { checkQuota } from './service/reports.ts'
export { strict } from './service/schemas.ts'
