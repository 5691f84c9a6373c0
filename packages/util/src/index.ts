// Small helpers that Quorate's packages share. They run in browsers, too. Any release may change them.

export { createByName } from './by-name.ts'
export { recognizeCopies } from './copies.ts'
export { durationForm, formatDuration, formatRoughDuration, parseDuration } from './durations.ts'
export { type Explanation, formatExplanation } from './explanation.ts'
export { allowManyListeners } from './listeners.ts'
export { findUnitOfName } from './name-units.ts'
export { pause } from './pause.ts'
export { checkSignalOption, signalOptionProblem } from './signal-option.ts'
export { parseSize } from './sizes.ts'
export { reasonOf, stackOf } from './thrown.ts'
export { timerMsMax } from './timers.ts'
export { TransientMap } from './transient-map.ts'
