import { sweepSettings } from '@quorate/test-support/sweep'
import { test } from 'uvu'
import { httpLimits } from './limits.ts'

test('each setting is either applied exactly or rejected', () => sweepSettings(httpLimits))

test.run()
