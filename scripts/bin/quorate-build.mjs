#!/usr/bin/env node
import { launch } from './launch.mjs'

await launch('@quorate/server', 'cli/build/main.js')
