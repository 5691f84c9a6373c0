// npm run example -- combined --dev

import { serve } from '@quorate/server'
import { service } from './service.ts'

await serve(service)
