// Exports of `@quorate/server/conventions`: optional helpers that make a service behave consistently with the
// built-in locks, jobs and store.

export { checkUnrestricted } from './access/prefixes.ts'
export { condition } from './adapters/http/conditions.ts'
export { bodyBytesFor, hasShare } from './overload/limits.ts'
export { cliName } from './service/cli-name.ts'
export { pageLengthMax, reportNames } from './service/pages.ts'
export { checkQuota } from './service/reports.ts'
export { strict } from './service/schemas.ts'
