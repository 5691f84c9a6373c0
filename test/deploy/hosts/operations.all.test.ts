// Causes the problems that the operator's pages describe, and follows their advice. These suites share one
// cluster to save time, but each can also run alone:
//
//   node --import tsx --conditions=@quorate/source test/deploy/hosts/maintenance.ts

import './maintenance.ts'
import './diagnosis.ts'
import './private-ca.ts'
import './recovery.ts'
