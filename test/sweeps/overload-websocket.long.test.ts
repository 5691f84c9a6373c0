import { sweepAttacks } from './overload.test-support.ts'

sweepAttacks('websocket')
