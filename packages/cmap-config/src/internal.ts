// Exports of `@quorate/cmap-config/internal`: what only our own packages need. Any release may change them.

export { convertValue } from './live-config/convert.ts'
export { describeProblems } from './live-config/problems.ts'
export { Shape } from './live-config/shape.ts'
export { GroupSection } from './settings/group-section.ts'
export { LocalMap } from './settings/local-map.ts'
