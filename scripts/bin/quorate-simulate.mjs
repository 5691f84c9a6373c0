#!/usr/bin/env node
import { launch } from './launch.mjs'

await launch('@quorate/testkit', 'simulate/cli/main.js')
