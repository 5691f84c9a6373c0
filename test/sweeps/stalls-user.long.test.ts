import { sweepStalls } from './stalls.test-support.ts'

sweepStalls('user')
