import { sweepSettings } from '@quorate/test-support/sweep'
import { test } from 'uvu'
import { httpLimits } from './limits.ts'

test('a setting counts exactly, or is refused', () => sweepSettings(httpLimits))

test.run()
