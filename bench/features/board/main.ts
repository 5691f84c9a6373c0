// The entry point of the board, which is both its server and its CLI.

import { serve } from '@quorate/server'
import { service } from './service.ts'

await serve(service)
