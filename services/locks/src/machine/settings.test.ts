import { sweepSettings } from '@quorate/test-support/sweep'
import { test } from 'uvu'
import { settings } from './settings.ts'

test('a setting is either applied exactly or rejected', () => sweepSettings(settings))

test.run()
