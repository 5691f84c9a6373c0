// Exports of `@quorate/lease/internal`: what only our own packages need. Any release may change them.

export { allowManyListeners } from './listeners.ts'
export { checkSignalOption, signalOptionProblem } from './signal-option.ts'
export { TransientMap } from './transient-map.ts'
