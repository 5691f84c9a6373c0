// Entry point of a `quorate-simulate` worker process, which plays one seed per job.

import { serveJobs } from '../workers.ts'
import { playSeed } from './play-seed.ts'

serveJobs(playSeed)
