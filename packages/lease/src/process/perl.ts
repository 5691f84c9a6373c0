// Starts the Perl programs of this package and of `@quorate/privileged`, which need the numbers of some Linux
// system calls. Debian's minimal Perl (`perl-base`) has no functions for these calls. This module is private
// to Quorate.

import { type ChildProcess, spawn } from 'node:child_process'
import type { Socket } from 'node:net'

export interface SystemCalls {
  readonly clockGettime: number
  readonly pipe2: number
  readonly prctl: number
}

const systemCallsByArchitecture: Readonly<Partial<Record<NodeJS.Architecture, SystemCalls>>> = {
  arm: { clockGettime: 263, pipe2: 359, prctl: 172 },
  arm64: { clockGettime: 113, pipe2: 59, prctl: 167 },
  ia32: { clockGettime: 265, pipe2: 331, prctl: 172 },
  loong64: { clockGettime: 113, pipe2: 59, prctl: 167 },
  ppc64: { clockGettime: 246, pipe2: 317, prctl: 171 },
  riscv64: { clockGettime: 113, pipe2: 59, prctl: 167 },
  s390x: { clockGettime: 260, pipe2: 325, prctl: 172 },
  x64: { clockGettime: 228, pipe2: 293, prctl: 157 },
}

/** `undefined` if the platform is not supported. */
export const systemCalls: SystemCalls | undefined =
  process.platform === 'linux' ? systemCallsByArchitecture[process.arch] : undefined

/**
 * Defines the Perl function `read_variable(PID, NAME)`. It returns the value of an environment variable of a
 * process, or '' if there is none or it may not be read. It returns `undef` during execve(2), when Linux
 * shows no environment.
 */
export const readVariable: string = String.raw`
sub read_variable {
  my ($pid, $name) = @_;
  open(my $file, '<', "/proc/$pid/environ") or return '';
  # A second read would get nothing after an execve. Linux limits an environment to 6 MiB.
  my $count = sysread($file, our $environment, 6 << 20) // return '';
  return "\0$environment" =~ /\0$name=([^\0]*)/ ? $1 : '' if $count > 0;
  open($file, '<', "/proc/$pid/stat") and sysread($file, my $stat, 4096) or return '';
  # These are the fields 23, 26, 50 and 51 of proc(5). execve sets startcode last.
  my ($vsize, $startcode, $env_start, $env_end) = (split ' ', $stat =~ s/.*\)//sr)[20, 23, 47, 48];
  return $vsize && (!$startcode || $env_start != $env_end) ? undef : '';
}`

/** Starts a program that does not keep this process alive. Throws some fork(2) errors, and emits the rest. */
export function startPerl(program: string): ChildProcess {
  const child = spawn('perl', ['-e', program], {
    // In its own session, it does not receive signals to the process group of its parent, such as Ctrl-C.
    detached: true,
    cwd: '/',
    env: { PATH: process.env['PATH'] },
    stdio: ['pipe', 'pipe', 'ignore'],
  })

  // Writing fails if the program has just exited.
  child.stdin?.on('error', () => {})

  // If too many files are open, there are no pipes, and `error` follows.
  const pipes = [child.stdin, child.stdout] as (Socket | undefined)[]
  child.unref()
  for (const pipe of pipes) pipe?.unref()

  return child
}

/**
 * Perl code that defines `now` and `from_hrtime`. Deadlines arrive on the clock of `process.hrtime.bigint()`,
 * which stops while the host is suspended, so they are converted to CLOCK_BOOTTIME, which does not.
 */
export const clocks = ({ clockGettime }: SystemCalls): string => String.raw`
sub read_clock {
  my ($clock) = @_;
  my $time = pack 'l!2', 0, 0;
  syscall(${clockGettime}, $clock + 0, $time) == 0 or die "Cannot read the clock: $!\n";
  my ($s, $ns) = unpack 'l!2', $time;
  return $s * 1e9 + $ns;
}

# Returns the time of CLOCK_BOOTTIME in ns.
sub now { return read_clock(7) }

# Converts a time of CLOCK_MONOTONIC. That clock is read last, so that a pause in between extends no deadline.
sub from_hrtime {
  my ($time) = @_;
  my $now = now();
  return $time + $now - read_clock(1);
}
`
