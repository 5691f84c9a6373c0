// The program of the guard process. It is written in Perl, because a Node.js process takes more than ten times as long
// to start. Debian always has Perl (package `perl-base`), but few of its modules, so the program uses none.
// It is a string, and no .pl file, so that a bundler includes it in a user's application without a special loader.
//
// The parent writes these lines to the guard's stdin:
//
//   = TARGET MARK END TARGET MARK END …    replaces all leases
//   + TARGET MARK END                      adds or changes a lease
//   - MARK                                 removes a lease
//   N TARGET MARK                          sends signal N to all processes with this MARK, except for TARGET
//
// TARGET is a child's process id, or the negative number of its process group, as for kill(2). It is 0 while the child
// is being started. TARGET gets signal N directly from the parent.
//
// MARK is the value of QUORATE_LEASE in the environment of the child, and of everything that the child starts.
//
// END is the time at which the guard kills all these processes, on the clock of process.hrtime.bigint().
//
// The guard responds to each input with a dot, which shows that it is alive.
//
// CAUTION: if root runs this program, a mistake in it can end every process of the host. Try out changes in a PID
// namespace:
//   unshare --pid --fork --mount-proc --kill-child npm test -- packages/lease/src/process

import type { SystemCalls } from './perl.ts'

export const guardProgram = (parent: number, { clockGettime }: SystemCalls): string => String.raw`
$0 = 'quorate-guard of process ${parent}';
$SIG{$_} = 'IGNORE' for keys %SIG;
my ($input, %leases) = '';

# Returns the time of CLOCK_MONOTONIC in ns, as process.hrtime.bigint() returns it.
sub now {
  my $time = pack 'l!2', 0, 0;
  syscall ${clockGettime}, 1, $time;
  my ($s, $ns) = unpack 'l!2', $time;
  return $s * 1e9 + $ns;
}

# Only this function may call kill. It rejects the targets 0, 1 and -1: the guard's own group, init, and every process
# of the host.
sub signal {
  my ($signal, @targets) = @_;
  for my $target (@targets) {
    die "Invalid target $target" if $target !~ /^-?\d+$/ || abs($target) < 2;
    kill $signal, $target;
  }
}

sub content {
  open(my $file, '<', shift) or return '';
  local $/;
  return <$file> // '';
}

# Returns the session and the start time of a process: fields 6 and 22 of /proc/PID/stat (proc(5)). Field 2 is a name in
# parentheses, which may contain spaces and parentheses. So the fields are counted from the last parenthesis.
sub describe {
  my $stat = content('/proc/' . shift . '/stat');
  my @fields = split ' ', substr($stat, rindex($stat, ')') + 1);
  return $fields[0] eq 'Z' ? () : @fields[3, 19];
}

# On a busy host, the parent can have started a child and died by now. Then no process is too old to be searched.
my $parent_started = (describe(${parent}))[1] // 0;

# Takes pairs of target and mark. Returns the processes that have one of these marks, or are in the session that a target
# leads, as pairs of process id and mark. One search serves all marks: hundreds of leases can be lost at the same time,
# and a search for each would take too long.
sub marked {
  my %marks = map { $_->[1] => 1 } grep { length $_->[1] >= 36 } @_;
  my %sessions = map { -$_->[0] => $_->[1] } grep { $_->[0] < -1 } @_;
  my @found;
  return @found if !%marks;
  opendir(my $processes, '/proc') or return @found;
  for my $pid (grep { /^\d+$/ } readdir $processes) {
    my ($session, $started) = describe($pid);
    # A descendant of the parent is not older than the parent.
    next if $started < $parent_started;
    my $environment = "\0" . content("/proc/$pid/environ");
    my $mark = $environment =~ /\0QUORATE_LEASE=([^\0]*)\0/ && $marks{$1} ? $1 : $sessions{$session};
    push @found, [$pid, $mark] if $mark;
  }
  return @found;
}

sub end {
  my @ending = @_;
  signal('KILL', grep { $_ } map { $_->[0] } @ending);
  # One search is not enough: processes may start others meanwhile, and a new child may not have its mark yet.
  for (1 .. 10) {
    my @left = map { $_->[0] } marked(@ending);
    last if !@left && !grep { !$_->[0] } @ending;
    signal('KILL', @left);
    select(undef, undef, undef, 0.01);
  }
}

# Executes the lines of an input. One search serves all signals.
sub obey {
  my %signals;
  for (@_) {
    my ($command, @words) = split ' ';
    if ($command eq '-') {
      delete $leases{$words[0]};
    } elsif ($command eq '=' || $command eq '+') {
      %leases = () if $command eq '=';
      while (my ($target, $mark, $end) = splice @words, 0, 3) {
        $leases{$mark} = [$target, $mark, $end];
      }
    } else {
      my ($target, $mark) = @words;
      push @{$signals{$mark}}, [$command, $target];
    }
  }
  for (marked(map { [$signals{$_}[0][1], $_] } keys %signals)) {
    my ($pid, $mark) = @$_;
    for (@{$signals{$mark}}) {
      my ($signal, $target) = @$_;
      signal($signal, $pid) if $target < 0 ? getpgrp($pid) != -$target : $pid != $target;
    }
  }
}

while (1) {
  my ($next) = sort { $a <=> $b } map { $_->[2] } values %leases;
  my $wait = defined $next ? ($next - now()) / 1e9 : undef;
  $wait = 0 if defined $wait && $wait < 0;
  my $readable = "\1"; # Bit 0 is stdin.
  my $count = select($readable, undef, undef, $wait);
  # Read the input before ending expired leases: it may extend them if the guard was paused for a while.
  if ($count > 0) {
    sysread(STDIN, $input, 65536, length $input) or last;
    my @lines = split /\n/, $input, -1;
    $input = pop @lines;
    obey(@lines);
    syswrite(STDOUT, '.');
  } elsif ($count == 0) {
    my $now = now();
    my @expired = grep { $_->[2] <= $now } values %leases;
    end(@expired);
    delete @leases{map { $_->[1] } @expired};
  }
}

# The parent has ended.
end(values %leases);
`
