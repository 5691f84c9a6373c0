// Entry point of `@quorate/server/internal/playground`. It exposes the building blocks of `--dev` for custom
// playgrounds, which may add a guided tour or run their nodes elsewhere.

export { openLog } from '../log.ts'
export { actions, nodeids, Playground, type TourStep } from './playground.ts'
export { Probe } from './probe.ts'
export { type PlaygroundOptions, servePlayground } from './serve.ts'
export { openMemoryStage, type Stage } from './stage.ts'
