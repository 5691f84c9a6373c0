import { sweepAttacks } from './overload.test-support.ts'

sweepAttacks('http2')
sweepAttacks('uploads')
