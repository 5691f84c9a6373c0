// A worker process of `quorate-simulate`. Each of its jobs is one seed.

import { serveJobs } from '../workers.ts'
import { playSeed } from './play-seed.ts'

serveJobs(playSeed)
