// node --import tsx --conditions=@quorate/source examples/combined/main.ts --dev

import { serve } from '@quorate/server'
import { service } from './service.ts'

await serve(service)
