import { sweepSettings } from '@quorate/test-support/sweep'
import { test } from 'uvu'
import { settings } from './settings.ts'

test('a setting counts exactly, or is refused', () => sweepSettings(settings))

test.run()
