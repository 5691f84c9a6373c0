// The loads that the comparison with hashicorp/raft shares with its report.

/** The numbers of calls in flight at which the rate is measured. The highest of these rates is the peak. */
export const callerCounts: readonly number[] = [64, 256, 1024, 4096, 16_384]
