#!/usr/bin/env node
import { launch } from './launch.mjs'

await launch('@quorate/testkit', 'cluster/cli/main.js')
