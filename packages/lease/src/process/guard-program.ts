// The program of the guard process. It is written in Perl, because a Node.js process takes more than ten
// times as long to start. Debian always has Perl (package `perl-base`), but few of its modules, so the
// program uses none. It is a string rather than a .pl file, so that a bundler includes it in a user's
// application without a special loader.
//
// The parent writes these lines to the guard's stdin:
//
//   = TARGET MARK END TARGET MARK END …    replaces all leases
//   + TARGET MARK END                      adds or changes a lease
//   - MARK                                 removes a lease
//   N TARGET MARK                          sends signal N to all processes with this MARK, except for TARGET
//
// TARGET is a child's process id, or the negative number of its process group, as for kill(2). It is 0 while
// the child is being started. TARGET gets signal N directly from the parent. The guard may repeat only a
// SIGKILL for it.
//
// MARK is the value of QUORATE_LEASE in the environment of the child, and of everything that it starts.
//
// END is the time at which the guard kills all these processes, on the clock of process.hrtime.bigint().
//
// The guard responds to each input with a dot, which shows that it is alive.
//
// CAUTION: if root runs this program, a mistake in it can kill every process on the host. Try out changes in
// a PID namespace:
//   unshare --pid --fork --mount-proc --kill-child npm test -- packages/lease/src/process

import { clocks, readVariable, type SystemCalls } from './perl.ts'

export const guardProgram = (parent: number, systemCalls: SystemCalls): string => String.raw`
$0 = 'quorate-guard of process ${parent}';
$SIG{$_} = 'IGNORE' for keys %SIG;
my ($input, %leases) = '';
my $KILL = 9;
my $PAUSE = 0.01; # Seconds between two searches.
my $CHECK_INTERVAL = 0.2; # Seconds. The timeout of select does not count a suspend of the host.

${clocks(systemCalls)}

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
${readVariable}

# Searches that have met processes during execve(2), which hides the mark. Waiting for these would delay other leases.
my @unfinished;

# Continues a search. Returns the processes that it has found.
sub visit {
  my ($search) = @_;
  my ($signals, @found) = $search->{signals};
  for my $pid (splice @{$search->{pids}}) {
    my ($session, $started) = describe($pid) or next;
    # A descendant of the parent is not older than the parent.
    next if $started < $parent_started;
    my $mark = read_variable($pid, 'QUORATE_LEASE');
    $mark = $search->{sessions}{$session} // $mark if !$signals->{$mark};
    push @{$search->{pids}}, $pid if !defined $mark;
    next if !$signals->{$mark};
    push @found, $pid;
    for (@{$signals->{$mark}}) {
      my ($target, undef, $signal) = @$_;
      signal($signal, $pid) if $signal == $KILL || ($target < 0 ? getpgrp($pid) != -$target : $pid != $target);
    }
  }
  push @unfinished, $search if @{$search->{pids}} && now() < $search->{end};
  return @found;
}

# Takes triples of target, mark and signal. Signals the processes that have one of these marks, or are in the session
# that a target leads, and returns their ids. One search serves all marks: hundreds of leases can be lost at the same
# time, and a search for each would take too long.
sub signal_marked {
  my %signals;
  push @{$signals{$_->[1]}}, $_ for grep { length $_->[1] >= 36 } @_;
  %signals && opendir(my $processes, '/proc') or return;
  my %sessions = map { -$_->[0] => $_->[1] } grep { $_->[0] < -1 } @_;
  my @pids = grep { /^\d+$/ } readdir $processes;
  return visit({ signals => \%signals, sessions => \%sessions, pids => \@pids, end => now() + 60e9 });
}

# One search is not enough: processes may start others meanwhile, and a new child may not have its mark yet.
sub kill_marked {
  my @ending = map { [@$_[0, 1], $KILL] } @_;
  my %killed;
  for (1 .. 10) {
    my @new = grep { !$killed{$_}++ } signal_marked(@ending);
    last if !@new && !grep { !$_->[0] } @ending;
    select(undef, undef, undef, $PAUSE);
  }
}

sub finish_searches {
  for my $search (splice @unfinished) {
    # A process that is found late may have started others.
    kill_marked(grep { $_->[2] == $KILL } map { @$_ } values %{$search->{signals}}) if visit($search);
  }
}

sub end {
  signal($KILL, grep { $_ } map { $_->[0] } @_);
  kill_marked(@_);
}

# Executes the lines of an input.
sub obey {
  my @signals;
  for (@_) {
    my ($command, @words) = split ' ';
    if ($command eq '-') {
      delete $leases{$words[0]};
    } elsif ($command eq '=' || $command eq '+') {
      %leases = () if $command eq '=';
      while (my ($target, $mark, $end) = splice @words, 0, 3) {
        $leases{$mark} = [$target, $mark, from_hrtime($end)];
      }
    } else {
      push @signals, [@words, $command];
    }
  }
  signal_marked(grep { $_->[2] != $KILL } @signals);
  kill_marked(grep { $_->[2] == $KILL } @signals);
}

while (1) {
  finish_searches();
  my ($next) = sort { $a <=> $b } map { $_->[2] } values %leases;
  my $wait = defined $next ? ($next - now()) / 1e9 : undef;
  $wait = 0 if defined $wait && $wait < 0;
  $wait = $CHECK_INTERVAL if defined $wait && $wait > $CHECK_INTERVAL;
  $wait = $PAUSE if @unfinished && ($wait // 1) > $PAUSE;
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
while (@unfinished) {
  select(undef, undef, undef, $PAUSE);
  finish_searches();
}
`
