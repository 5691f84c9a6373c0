// The entry point `@quorate/core/cron`. The web page imports it, so it must also work in browsers.

export { type CronTimesOptions, cronProblem, timesOfCron } from './machine/cron/expression.ts'
