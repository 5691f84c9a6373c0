import { test } from 'uvu'
import { sweepSettings } from '../../../../test/support/sweep.ts'
import { httpLimits } from './limits.ts'

test('a setting counts exactly, or is refused', () => sweepSettings(httpLimits))

test.run()
