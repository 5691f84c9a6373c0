import { sweepAttacks } from './overload.test-support.ts'

sweepAttacks('routes')
sweepAttacks('gateway')
