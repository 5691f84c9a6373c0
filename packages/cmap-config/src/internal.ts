// Exports of `@quorate/cmap-config/internal`: what only our own packages need. Any release may change them.

export { describeProblems, spellChecker } from './live-config/problems.ts'
export { otherReadings } from './live-config/schema.ts'
export { GroupSection } from './settings/group-section.ts'
export { LocalMap } from './settings/local-map.ts'
export { describeRejection, formatValue, parseUnit } from './settings/values.ts'
