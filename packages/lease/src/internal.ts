// Exports of `@quorate/lease/internal`: what only our own packages need. Any release may change them.

export { durationForm, parseDuration } from './durations.ts'
export { allowManyListeners } from './listeners.ts'
export { pause } from './pause.ts'
export { checkSignalOption, signalOptionProblem } from './signal-option.ts'
export { formatBytes, parseSize } from './sizes.ts'
export { reasonOf, stackOf } from './thrown.ts'
export { TransientMap } from './transient-map.ts'
