// Exports of `@quorate/server/internal/playground`: the parts of `--dev`, for a playground with a tour or
// another stage.

export { openLog } from '../log.ts'
export { actions, nodeids, Playground, type TourStep } from './playground.ts'
export { Probe } from './probe.ts'
export { type PlaygroundOptions, servePlayground } from './serve.ts'
export { openMemoryStage, type Stage } from './stage.ts'
