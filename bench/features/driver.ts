// The process that starts the servers and makes all calls. It runs inside the cluster's only node, so
// everything that it talks to is on that node's loopback interface.
//
// Usage: driver.ts OPTIONS_AS_JSON

import { serveCommands } from '../support/line-program.ts'
import type { Feature } from './feature.ts'
import { type Effort, measureFeature } from './measure.ts'
import { features } from './rows/all.ts'
import { type SiteOptions, startEtcdSite, startSite } from './sites.ts'
import { addUnrelatedData, addUnrelatedKeys } from './unrelated-data.ts'

export interface DriverOptions extends SiteOptions {
  readonly effort: Effort
}

const options: DriverOptions = JSON.parse(process.argv[2] as string)

const usual = await startSite(options, 1)
const large = await startSite(options, 10)
const etcd = await startEtcdSite(options)
await Promise.all([addUnrelatedData(usual), addUnrelatedData(large), addUnrelatedKeys(etcd)])

await serveCommands({
  measure: (index = 0) => measureFeature(features[index] as Feature, { usual, large, etcd }, options.effort),
})
process.exit()
