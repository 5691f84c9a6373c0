import type { Feature } from '../feature.ts'
import { boardFeatures } from './board.ts'
import { etcdFeatures } from './etcd.ts'
import { jobFeatures } from './jobs.ts'
import { keyWatchFeatures } from './key-watches.ts'
import { keyFeatures } from './keys.ts'
import { lockFeatures } from './locks.ts'
import { nodeFeatures } from './node.ts'

/** All rows of the matrix. A restart closes the unrelated watches, so the node's features come last. */
export const features: readonly Feature[] = [
  ...keyFeatures,
  ...keyWatchFeatures,
  ...etcdFeatures,
  ...lockFeatures,
  ...jobFeatures,
  ...boardFeatures,
  ...nodeFeatures,
]
