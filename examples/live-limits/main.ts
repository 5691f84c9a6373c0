// Serves the ticket service over HTTP, with a CLI.
//
//   npm run example -- live-limits --dev

import { serve } from '@quorate/server'
import { service } from './service.ts'

await serve(service)
