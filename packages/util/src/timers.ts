/** `setTimeout` fires immediately if its delay is longer than this, which is almost 25 days. */
export const timerMsMax: number = 2 ** 31 - 1
