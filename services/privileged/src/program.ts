// The launcher: the program that starts and ends the commands of jobs. It runs as root.
//
// With a file of users as its argument, it is the privileged process, and runs commands as these users.
// Without an argument, it runs commands as its own user. README.md says what it trusts, and why it is written
// in Perl. It is a string, and no .pl file, so that a bundler includes it in a user's application without a
// special loader.
//
// Requests arrive on stdin, and responses leave on stdout. Each message is a list of strings. The message and
// each string start with their length in 4 bytes. ID is a number that the service chooses for a run.
//
//   start ID DEADLINE USER DIRECTORY COUNT ARGUMENT… NAME=VALUE…
//                         USER and DIRECTORY are empty for the defaults. COUNT is the number of arguments
//   renew ID DEADLINE     the run is killed at this time, in ns of CLOCK_MONOTONIC
//   stop ID               sends SIGTERM to the run
//
//   users NAME…           the permitted users, at first and after each change
//   output ID DATA        output, of stdout and stderr
//   refused ID REASON     the command was not started
//   ended ID STATUS LATE  all processes have ended. STATUS is that of wait(2). LATE is 1 if the deadline had passed
//
// CAUTION: if root runs this program, a mistake in it can end every process of the host. Try out changes in a
// PID namespace:
//   unshare --pid --fork --mount-proc --kill-child npm test -- services/privileged

import { readVariable, type SystemCalls } from '@quorate/lease/process/internal'

/** Returns the text of the launcher, for a CPU with these system calls. */
export const launcherProgram = ({ clockGettime, pipe2, prctl }: SystemCalls): string => String.raw`
use strict;
use Fcntl;
use POSIX ();

my ($users_file) = @ARGV;
my ($requests, $answers, %runs) = ('', '');
my $MB = 1 << 20;
$0 = 'quorate-launcher';
umask 022;
open(my $random, '<', '/dev/urandom') or die "Cannot open /dev/urandom: $!\n";

sub now {
  my $time = pack 'l!2', 0, 0;
  syscall ${clockGettime}, 1, $time;
  my ($s, $ns) = unpack 'l!2', $time;
  return $s * 1e9 + $ns;
}

# For the files of processes and cgroups, which can vanish at any time.
sub read_file { open(my $file, '<', shift) or return ''; local $/; return <$file> // '' }
sub write_file { open(my $file, '>', shift) or return 0; return syswrite $file, shift }
sub list_folder { opendir(my $folder, shift) or return; return grep { !/^\./ } readdir $folder }

sub answer { $answers .= pack 'N/a*', pack '(N/a*)*', @_ }

# ---- Users

# Returns the permitted users. The first is the default. Dies if anybody but root could have written the list.
sub read_users {
  return scalar(getpwuid $<) // $< if !defined $users_file;
  open(my $file, '<', $users_file) or die "Cannot read $users_file: $!\n";
  my (undef, undef, $mode, undef, $owner) = stat $file;
  die "$users_file must belong to root, and only root may write it\n" if $owner != 0 || $mode & 022;
  my @users = grep { length } map { s/#.*//sr =~ s/^\s+|\s+$//gr } <$file>;
  /^\w[\w.@-]{0,99}$/ or die "Each line of $users_file must be the name of one user (got '$_')\n" for @users;
  die "$users_file may list at most 100 users\n" if @users > 100;
  return @users;
}

my $announced;
sub announce_users {
  my @users = eval { read_users() };
  return if defined $announced && $announced eq "@users$@";
  $announced = "@users$@";
  warn "No commands can run. $@" if $@;
  answer('users', @users);
}

# Gives up root for good. The groups are changed first, because only root can do that.
sub become {
  my ($name, $uid, $gid) = @_;
  # Unlike getgrent, id also finds the groups of a directory service.
  open(my $id, '-|', '/usr/bin/id', '-G', '--', $name) or die "Cannot execute id: $!\n";
  my $groups = <$id>;
  close $id or die "Cannot read the groups of $name\n";
  $! = 0;
  $) = join ' ', $gid, split ' ', $groups;
  die "Cannot use the groups of $name: $!\n" if $!;
  # Without this, the command could write to its stdout, but not open /dev/stdout.
  chown $uid, $gid, '/proc/self/fd/1';
  POSIX::setgid($gid) or die "Cannot become group $gid: $!\n";
  POSIX::setuid($uid) or die "Cannot become user $uid: $!\n";
  die "Still not user $uid\n" if $< != $uid || $> != $uid || $uid != 0 && POSIX::setuid(0);
}

# ---- The processes of a run

# The cgroup (version 2) of this process. The cgroups of runs are created in it, if that is permitted.
my ($own_path) = read_file('/proc/self/cgroup') =~ m{^0::(/.*)$}m;
my ($cgroups) = grep { $own_path && -e "$_/cgroup.controllers" } map { "/sys/fs/cgroup$_$own_path" } '', '/unified';

sub remove_cgroup {
  my ($cgroup) = @_;
  remove_cgroup($_) for grep { -d } map { "$cgroup/$_" } list_folder($cgroup);
  rmdir $cgroup;
}

# Returns the cgroups of the launchers whose process id matches this pattern.
sub list_cgroups {
  my ($pid) = @_;
  return map { "$cgroups/$_" } grep { /^quorate-run-$pid-/ } $cgroups ? list_folder($cgroups) : ();
}

# Returns all descendants of this process. See proc(5) for the fields after the name, which may contain parentheses.
sub list_descendants {
  my %children;
  for my $pid (grep { /^\d+$/ } list_folder('/proc')) {
    my (undef, $parent, undef, $session) = split ' ', read_file("/proc/$pid/stat") =~ s/.*\)//sr or next;
    push @{$children{$parent}}, { pid => $pid, session => $session };
  }
  my @found = { pid => $$ };
  for (my $i = 0; $i < @found; $i++) { push @found, @{delete $children{$found[$i]{pid}} // []} }
  return @found[1 .. $#found];
}
${readVariable}

# Sets the field "members" of each run. Without a cgroup, these are the processes with its session or with its mark.
# Returns false if a process in no run's session hides its mark at present. It may belong to any run.
sub find_members {
  my @all = (grep { !$_->{cgroup} } @_) ? list_descendants() : ();
  $_->{mark} = read_variable($_->{pid}, 'QUORATE_RUN_MARK') for @all;
  for my $run (@_) {
    $run->{members} = $run->{cgroup}
      ? [grep { $_ } split ' ', read_file("$run->{cgroup}/cgroup.procs")]
      : [map { $_->{pid} } grep { $_->{session} == $run->{pid} || $_->{mark} eq $run->{mark} } @all];
  }
  my @hidden = grep { !defined $_->{mark} } @all or return 1;
  my %sessions = map { $_->{pid} => 1 } values %runs;
  return !grep { !$sessions{$_->{session}} } @hidden;
}

# Only this function may call kill. It rejects 0, 1 and -1: our own group, init, and every process of the host.
sub signal {
  my ($signal, @targets) = @_;
  /^-?\d+$/ && abs($_) > 1 or die "Invalid target $_\n" for @targets;
  return kill $signal, @targets;
}

sub signal_runs {
  my ($signal, @runs) = @_;
  find_members(@runs);
  for my $run (@runs) {
    # The shell comes first. Otherwise, it could see its commands end, and exit with code 0. Once its status was
    # collected, its process id may belong to somebody else.
    my $group = defined $run->{status} ? 0 : $run->{pid};
    signal($signal, -$group) or signal($signal, $group) if $group;
    write_file("$run->{cgroup}/cgroup.kill", 1) if $run->{cgroup} && $signal eq 'KILL';
    signal($signal, grep { getpgrp($_) != $group } @{$run->{members}});
  }
}

sub kill_late_runs {
  my $now = now();
  my @late = grep { $_->{late} ||= $_->{deadline} <= $now } values %runs;
  signal_runs('KILL', @late);
}

# ---- Starting and ending runs

# Runs in the child. Nothing that the service has sent is used before "become", except for the permitted user.
sub execute {
  my ($run, $pipe, $user, $directory, $count, @words) = @_;
  POSIX::dup2($pipe, $_) for 1, 2;
  fcntl STDOUT, F_SETFL, 0;
  open(STDIN, '<', '/dev/null') or die "Cannot open /dev/null: $!\n";
  POSIX::setsid();
  write_file("$run->{cgroup}/cgroup.procs", 0) or die "Cannot enter $run->{cgroup}: $!\n" if $run->{cgroup};
  my (undef, undef, $uid, $gid, undef, undef, undef, $home) = getpwnam $user;
  if (defined $users_file) {
    defined $uid or die "There is no user $user\n";
    become($user, $uid, $gid);
  }
  $home = '/' if !-d $home;
  my @command = splice @words, 0, $count;
  my @variables = map { /^([^=]+)=(.*)\z/s } @words;
  %ENV = (HOME => $home, USER => $user, LOGNAME => $user, @variables, QUORATE_RUN_MARK => $run->{mark});
  $directory = $home if $directory eq '';
  chdir $directory or die "Cannot enter the directory $directory: $!\n";
  exec { $command[0] } @command;
  die "Cannot execute $command[0]: $!\n";
}

sub start {
  my ($id, $deadline, $wanted, @rest) = @_;
  my ($user) = grep { $wanted eq '' || $wanted eq $_ } read_users();
  defined $user or die "This node does not permit commands of " . ($wanted eq '' ? 'any user' : $wanted) . "\n";
  return answer('ended', $id, POSIX::SIGKILL, 1) if $deadline <= now();
  # A command that could guess the mark of another run could keep that run from ending.
  sysread($random, my $mark, 8) == 8 or die "Cannot read /dev/urandom: $!\n";
  # Perl's file handles would slow down each fork. The flags are O_CLOEXEC, and O_NONBLOCK because a command can open
  # its pipe for reading, and take away the data that select has announced.
  my $ends = pack 'i2', 0, 0;
  syscall(${pipe2}, $ends, 02000000 | O_NONBLOCK) == 0 or die "Cannot create a pipe: $!\n";
  my ($output, $pipe) = unpack 'i2', $ends;
  my $run = { id => $id, deadline => $deadline, output => $output, mark => "$$-" . unpack('H*', $mark) };
  my $cgroup = "$cgroups/quorate-run-$run->{mark}";
  $run->{cgroup} = $cgroup if $cgroups && mkdir $cgroup;
  $run->{pid} = fork;
  my $problem = "$!";
  if (defined $run->{pid} && $run->{pid} == 0) {
    eval { execute($run, $pipe, $user, @rest) };
    syswrite STDERR, $@;
    POSIX::_exit(126);
  }
  POSIX::close($pipe);
  return $runs{$id} = $run if $run->{pid};
  release($run);
  die "Cannot start a process: $problem\n";
}

sub release {
  my ($run) = @_;
  POSIX::close($run->{output}) if $run->{output};
  remove_cgroup($run->{cgroup}) if $run->{cgroup};
}

# Returns whether there was any output.
sub forward_output {
  my ($run) = @_;
  my $count = $run->{output} && POSIX::read($run->{output}, my $data, 65536) or return 0;
  $count > 0 ? answer('output', $run->{id}, $data) : POSIX::close(delete $run->{output});
  return $count > 0;
}

# Returns whether a child has ended.
sub collect_children {
  my %statuses;
  while ((my $pid = waitpid -1, POSIX::WNOHANG) > 0) { $statuses{$pid} = $? }
  $_->{status} //= $statuses{$_->{pid}} for values %runs;
  return scalar %statuses;
}

# Runs without a cgroup need a search of all processes, which is too slow for each turn.
sub report_ended_runs {
  my ($may_search) = @_;
  my @ending = grep { defined $_->{status} && ($_->{cgroup} || $may_search) } values %runs;
  my $is_complete = find_members(@ending);
  for my $run (grep { !@{$_->{members}} } @ending) {
    next if $run->{cgroup} ? read_file("$run->{cgroup}/cgroup.events") =~ /^populated 1/m : !$is_complete;
    # A pipe holds at most 1 MB. The limit is needed because a process outside of the run may still write to it.
    forward_output($run) or last for 1 .. 16;
    release(delete $runs{$run->{id}});
    answer('ended', $run->{id}, $run->{status}, $run->{late} ? 1 : 0);
  }
}

# ---- Requests. One that the service would never send ends this process, and with it all runs.

sub obey {
  my ($verb, $id, @rest) = @_;
  $id =~ /^\d{1,16}\z/ && ($verb eq 'stop' || $rest[0] =~ /^\d{1,20}\z/) or die "Invalid request\n";
  if ($verb eq 'start' && !$runs{$id}) {
    eval { start($id, @rest); 1 } or answer('refused', $id, $@ =~ s/\n\z//r);
    # Many starts must not delay the end of a lease.
    kill_late_runs();
  } elsif ($verb eq 'renew') {
    $runs{$id}{deadline} = $rest[0] if $runs{$id};
  } elsif ($verb eq 'stop') {
    $runs{$id}{is_stopped} = 1 if $runs{$id};
  } else {
    die "Invalid request\n";
  }
}

sub read_requests {
  sysread(STDIN, $requests, 65536, length $requests) or exit;
  while (length($requests) >= 4) {
    my $length = unpack 'N', $requests;
    die "Request of $length bytes is too long\n" if $length > 4 * $MB;
    last if length($requests) < 4 + $length;
    obey(unpack 'x4 (N/a*)*', substr $requests, 0, 4 + $length, '');
  }
}

# Never blocks, so that neither the service nor a command can delay the end of a lease.
sub serve {
  fcntl STDOUT, F_SETFL, O_NONBLOCK or die "Cannot use stdout: $!\n";
  my $next_look = 0;
  while (1) {
    my $is_due = now() >= $next_look;
    if ($is_due) {
      $next_look = now() + 1e9;
      announce_users();
    }
    report_ended_runs(collect_children() || $is_due);
    if (length $answers) {
      my $count = syswrite STDOUT, $answers;
      exit if !defined $count && $! != POSIX::EAGAIN;
      substr($answers, 0, $count // 0, '');
    }
    # While the service does not read, commands have to wait with their output.
    my @printing = length($answers) < $MB ? grep { $_->{output} } values %runs : ();
    my ($readable, $writable) = (length($answers) < 64 * $MB ? "\1" : '', length $answers ? "\2" : '');
    vec($readable, $_->{output}, 1) = 1 for @printing;
    $readable = '' if select($readable, $writable, undef, %runs ? 0.02 : 1) <= 0;
    read_requests() if vec($readable, 0, 1);
    signal_runs('TERM', grep { delete $_->{is_stopped} } values %runs);
    kill_late_runs();
    # The pause slows down a command that prints endlessly. Its output would keep the service busy.
    select(undef, undef, undef, 0.01) if grep { vec($readable, $_->{output}, 1) && forward_output($_) } @printing;
  }
}

# ---- Two processes: the child serves. When it ends or is stopped, for whatever reason, the parent kills all commands.

# If both processes of an earlier launcher were killed, its cgroups remain. Only empty ones can be removed.
remove_cgroup($_) for grep { /quorate-run-(\d+)-\w+$/ && !-e "/proc/$1" } list_cgroups('\d+');

my $server = fork // die "Cannot start a process: $!\n";
# PR_SET_CHILD_SUBREAPER: orphans of the commands remain descendants of this process.
syscall ${prctl}, 36, 1, 0, 0, 0;
serve() if $server == 0;

waitpid $server, POSIX::WUNTRACED;
my $has_failed = $? != 0;
write_file("$_/cgroup.kill", 1) for list_cgroups($server);
while (signal('KILL', map { $_->{pid} } list_descendants())) {
  select(undef, undef, undef, 0.01);
  collect_children();
}
remove_cgroup($_) for list_cgroups($server);
# The service sees the end of stdout only now, so it cannot repeat a run that still has processes.
exit $has_failed;
`
