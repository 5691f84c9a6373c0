// The public API. `@quorate/monitor/systemd` has the notifications for systemd.

export type { Logger } from './event-log.ts'
export { addGauges, type Gauges } from './gauges.ts'
export { type Monitor, type MonitorOptions, monitorReplica } from './monitor.ts'
