// The source of the launcher, a Perl script that starts and kills the commands of jobs. A *run* is one
// execution of a command, together with all the processes that it spawns.
//
// When given a file of users as its argument, the launcher is the privileged process: it runs as root, and
// starts commands as those users. Without an argument, it starts them as its own user.
// docs/operate/security.md explains what it trusts, and why it is written in Perl. The script is a string
// rather than a .pl file, so that a bundler can include it in an application without a special loader.
//
// Requests arrive on stdin, and responses go to stdout. A message is a list of strings, and both the message
// and each string are prefixed with a 4-byte length. ID is a number that the service assigns to a run.
//
//   start ID DEADLINE USER DIRECTORY COUNT ARGUMENT… NAME=VALUE…
//                         USER and DIRECTORY are empty for the defaults. COUNT is the number of arguments
//   renew ID DEADLINE     the run is killed at this time, in ns of CLOCK_MONOTONIC
//   stop ID               sends SIGTERM to the run
//
//   users NAME…           the permitted users, at the start and after each change
//   output ID DATA        data from the run's stdout or stderr
//   refused ID REASON     the command was not started
//   ended ID STATUS LATE  all processes have exited. STATUS is as in wait(2). LATE is 1 after the deadline
//
// CAUTION: if root runs this script, a mistake in it can kill every process on the host. Try out changes in a
// PID namespace:
//   unshare --pid --fork --mount-proc --kill-child npm test -- services/privileged

import { clocks, readVariable, type SystemCalls } from '@quorate/lease/process/internal'

/** Returns the launcher's source for an architecture with these system call numbers. */
export const launcherProgram = (systemCalls: SystemCalls): string => String.raw`
use strict;
use Fcntl;
use POSIX ();

my ($users_file) = @ARGV;
my $requests = '';   # received, but not yet handled
my $responses = '';  # not yet sent

# The runs by ID. Each is a hash with these fields:
#   id            as sent by the service
#   deadline      on the clock of now()
#   pid           the first process, which also leads the run's session and process group
#   status        the wait status of the first process, once it has exited
#   output        the read end of the run's pipe, until that is closed
#   mark          a random value that the run's processes inherit as QUORATE_RUN_MARK
#   cgroup        the run's cgroup, if one could be created
#   members       the IDs of all its processes, as of the last call of update_members
#   is_stopped    true from a stop request until SIGTERM is sent
#   late          true once the deadline has passed
my %runs;

my $MB = 1 << 20;
my $CHUNK_BYTES = 65536;
my $LENGTH_BYTES = 4;
my $NS_PER_SECOND = 1e9;
my $EXIT_CANNOT_EXECUTE = 126;

# Constants of the Linux API.
my $O_CLOEXEC = 02000000;
my $PR_SET_CHILD_SUBREAPER = 36;

$0 = 'quorate-launcher';
umask 022;
open(my $random, '<', '/dev/urandom') or die "Cannot open /dev/urandom: $!\n";

${clocks(systemCalls)}

# The next three functions tolerate errors, because the files of processes and cgroups can vanish at any time.
sub read_file {
  my ($path) = @_;
  open(my $file, '<', $path) or return '';
  local $/;
  return <$file> // '';
}

sub write_file {
  my ($path, $content) = @_;
  open(my $file, '>', $path) or return 0;
  return syswrite $file, $content;
}

sub list_folder {
  my ($path) = @_;
  opendir(my $folder, $path) or return;
  return grep { !/^\./ } readdir $folder;
}

sub respond {
  my $message = pack '(N/a*)*', @_;
  $responses .= pack 'N/a*', $message;
}

# ---- Users

# Returns the permitted users, the default first. Dies if anybody but root could have written the list.
sub read_users {
  return scalar(getpwuid $<) // $< if !defined $users_file;

  open(my $file, '<', $users_file) or die "Cannot read $users_file: $!\n";
  my (undef, undef, $mode, undef, $owner) = stat $file;
  die "$users_file must belong to root, and only root may write it\n" if $owner != 0 || $mode & 022;

  # Ignore a byte order mark, comments, surrounding whitespace and empty lines.
  my @users = grep { length } map { s/\A\xEF\xBB\xBF|#.*//gsr =~ s/^\s+|\s+$//gr } <$file>;
  for my $user (@users) {
    $user =~ /^\w[\w.@-]{0,99}$/ or die "Each line of $users_file must be the name of one user (got '$user')\n";
  }
  die "$users_file may list at most 100 users\n" if @users > 100;
  return @users;
}

my $announced;

# Sends the permitted users, unless both they and the error from reading them are the same as last time.
sub announce_users {
  my @users = eval { read_users() };
  return if defined $announced && $announced eq "@users$@";
  $announced = "@users$@";

  warn "No commands can run. $@" if $@;
  respond('users', @users);
}

# Gives up root for good. The groups are changed first, because only root can do that.
sub drop_privileges {
  my ($name, $uid, $gid) = @_;
  # Unlike getgrent, id also finds the groups of a directory service.

  open(my $id, '-|', '/usr/bin/id', '-G', '--', $name) or die "Cannot execute id: $!\n";
  my $groups = <$id>;
  close $id or die "Cannot read the groups of $name\n";
  # Assigning to $) sets the effective and the supplementary groups. It reports failure only through $!.

  $! = 0;
  $) = join ' ', $gid, split ' ', $groups;
  die "Cannot use the groups of $name: $!\n" if $!;
  # Without this, the command could write to its stdout, but not open /dev/stdout.

  chown $uid, $gid, '/proc/self/fd/1';
  POSIX::setgid($gid) or die "Cannot become group $gid: $!\n";
  POSIX::setuid($uid) or die "Cannot become user $uid: $!\n";

  # Verify that the switch has worked, and that root cannot be regained.
  die "Still not user $uid\n" if $< != $uid || $> != $uid || ($uid != 0 && POSIX::setuid(0));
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
  return if !$cgroups;
  return map { "$cgroups/$_" } grep { /^quorate-run-$pid-/ } list_folder($cgroups);
}

# Returns the process ID and the session of every descendant of this process.
sub list_descendants {
  my %children;
  for my $pid (grep { /^\d+$/ } list_folder('/proc')) {
    # Skip past the name, which may itself contain parentheses. See proc(5) for the fields after it.
    my $fields = read_file("/proc/$pid/stat") =~ s/.*\)//sr;
    my (undef, $parent, undef, $session) = split ' ', $fields or next;
    push @{$children{$parent}}, { pid => $pid, session => $session };
  }

  # Search breadth-first from this process, which is then left out of the result.
  my @found = { pid => $$ };
  for (my $i = 0; $i < @found; $i++) {
    my $children = delete $children{$found[$i]{pid}} // [];
    push @found, @$children;
  }
  return @found[1 .. $#found];
}
${readVariable}

# Updates the "members" of the given runs. Without a cgroup, a run consists of the processes that have its
# session or its mark.
#
# A mark is unreadable while its process is in execve. If such a process is outside the sessions of all runs, it
# could belong to any of them, and this function returns false to say that the members may be incomplete.
sub update_members {
  my @selected = @_;
  my $needs_search = grep { !$_->{cgroup} } @selected;
  my @processes = $needs_search ? list_descendants() : ();
  $_->{mark} = read_variable($_->{pid}, 'QUORATE_RUN_MARK') for @processes;

  for my $run (@selected) {
    if ($run->{cgroup}) {
      $run->{members} = [grep { $_ } split ' ', read_file("$run->{cgroup}/cgroup.procs")];
    } else {
      my @members = grep { $_->{session} == $run->{pid} || $_->{mark} eq $run->{mark} } @processes;
      $run->{members} = [map { $_->{pid} } @members];
    }
  }

  my @unreadable = grep { !defined $_->{mark} } @processes;
  return 1 if !@unreadable;
  my %is_run_session = map { $_->{pid} => 1 } values %runs;
  return !grep { !$is_run_session{$_->{session}} } @unreadable;
}

# Only this function may call kill. It rejects the targets 0, 1 and -1, which stand for our own process group,
# init, and every process on the host.
sub signal {
  my ($signal, @targets) = @_;
  for my $target (@targets) {
    $target =~ /^-?\d+$/ && abs($target) > 1 or die "Invalid target $target\n";
  }
  return kill $signal, @targets;
}

sub signal_runs {
  my ($signal, @selected) = @_;
  update_members(@selected);

  for my $run (@selected) {
    # Signal the shell first, or it could see its commands die and exit with code 0. Skip it if it has been
    # reaped, because its process ID may have been reused.
    my $group = defined $run->{status} ? 0 : $run->{pid};
    if ($group) {
      # The process group does not exist until the child has called setsid.
      signal($signal, -$group) or signal($signal, $group);
    }

    write_file("$run->{cgroup}/cgroup.kill", 1) if $run->{cgroup} && $signal eq 'KILL';
    signal($signal, grep { getpgrp($_) != $group } @{$run->{members}});
  }
}

sub terminate_stopped_runs {
  my @stopped = grep { $_->{is_stopped} } values %runs;
  delete $_->{is_stopped} for @stopped;
  signal_runs('TERM', @stopped);
}

# A run stays late even if its deadline is renewed afterwards.
sub kill_late_runs {
  my $now = now();
  for my $run (values %runs) {
    $run->{late} = 1 if $run->{deadline} <= $now;
  }
  signal_runs('KILL', grep { $_->{late} } values %runs);
}

# ---- Starting and ending runs

# Runs in the child. Apart from the user, which has been checked, nothing from the service is used until the
# privileges are dropped.
sub execute {
  my ($run, $pipe, $user, $directory, $argument_count, @words) = @_;

  POSIX::dup2($pipe, $_) for 1, 2;
  fcntl STDOUT, F_SETFL, 0;
  open(STDIN, '<', '/dev/null') or die "Cannot open /dev/null: $!\n";

  POSIX::setsid();
  if ($run->{cgroup}) {
    write_file("$run->{cgroup}/cgroup.procs", 0) or die "Cannot enter $run->{cgroup}: $!\n";
  }

  my ($uid, $gid, $home) = (getpwnam $user)[2, 3, 7];
  if (defined $users_file) {
    defined $uid or die "There is no user $user\n";
    drop_privileges($user, $uid, $gid);
  }

  $home = '/' if !-d $home;
  my @command = splice @words, 0, $argument_count;
  my @variables = map { /^([^=]+)=(.*)\z/s } @words;
  %ENV = (HOME => $home, USER => $user, LOGNAME => $user, @variables, QUORATE_RUN_MARK => $run->{mark});

  $directory = $home if $directory eq '';
  chdir $directory or die "Cannot enter the directory $directory: $!\n";
  exec { $command[0] } @command;
  die "Cannot execute $command[0]: $!\n";
}

# Returns both ends of a new pipe as raw descriptors, since Perl's file handles would slow down every fork.
sub create_pipe {
  # Reads must not block, because a command can open its own pipe and steal the data that select has announced.
  my $ends = pack 'i2', 0, 0;
  syscall(${systemCalls.pipe2}, $ends, $O_CLOEXEC | O_NONBLOCK) == 0 or die "Cannot create a pipe: $!\n";
  return unpack 'i2', $ends;
}

# Marks are random, because a command that guessed another run's mark could keep that run from ending.
sub create_mark {
  sysread($random, my $bytes, 8) == 8 or die "Cannot read /dev/urandom: $!\n";
  return "$$-" . unpack('H*', $bytes);
}

sub start_run {
  my ($id, $deadline, $requested_user, @rest) = @_;
  my ($user) = grep { $requested_user eq '' || $requested_user eq $_ } read_users();
  if (!defined $user) {
    my $name = $requested_user eq '' ? 'any user' : $requested_user;
    die "This node does not permit commands of $name\n";
  }

  # A run that is already late is reported as killed, without being started.
  return respond('ended', $id, POSIX::SIGKILL, 1) if $deadline <= now();

  my $mark = create_mark();
  my ($output, $pipe) = create_pipe();
  my $run = { id => $id, deadline => $deadline, output => $output, mark => $mark };
  my $cgroup = "$cgroups/quorate-run-$run->{mark}";
  $run->{cgroup} = $cgroup if $cgroups && mkdir $cgroup;

  $run->{pid} = fork;
  my $fork_error = "$!";
  if (defined $run->{pid} && $run->{pid} == 0) {
    eval { execute($run, $pipe, $user, @rest) };
    syswrite STDERR, $@;
    POSIX::_exit($EXIT_CANNOT_EXECUTE);
  }

  POSIX::close($pipe);
  if (!$run->{pid}) {
    release($run);
    die "Cannot start a process: $fork_error\n";
  }
  $runs{$id} = $run;
}

sub release {
  my ($run) = @_;
  POSIX::close($run->{output}) if $run->{output};
  remove_cgroup($run->{cgroup}) if $run->{cgroup};
}

# Forwards one chunk of a run's output, and returns whether there was any.
sub forward_output {
  my ($run) = @_;
  return 0 if !$run->{output};

  my $count = POSIX::read($run->{output}, my $data, $CHUNK_BYTES);
  return 0 if !defined $count;
  if ($count == 0) {
    POSIX::close(delete $run->{output});
    return 0;
  }

  respond('output', $run->{id}, $data);
  return 1;
}

# A pipe holds at most 1 MB. We stop there, because a process outside the run may still be writing to it.
sub drain_output {
  my ($run) = @_;
  for (1 .. $MB / $CHUNK_BYTES) {
    forward_output($run) or last;
  }
}

# Records the status of each run whose first process has exited. Returns whether any child was reaped.
sub reap_children {
  my %statuses;
  while ((my $pid = waitpid -1, POSIX::WNOHANG) > 0) {
    $statuses{$pid} = $?;
  }

  $_->{status} //= $statuses{$_->{pid}} for values %runs;
  return scalar %statuses;
}

# Reports and removes the runs that have no processes left. A run without a cgroup is checked only if
# $may_search is true, because searching all processes is too slow for every iteration of the main loop.
sub report_ended_runs {
  my ($may_search) = @_;
  my @ending = grep { defined $_->{status} && ($_->{cgroup} || $may_search) } values %runs;
  my $is_complete = update_members(@ending);

  for my $run (grep { !@{$_->{members}} } @ending) {
    # Processes may remain in a nested cgroup, or may have escaped the search.
    next if $run->{cgroup} && read_file("$run->{cgroup}/cgroup.events") =~ /^populated 1/m;
    next if !$run->{cgroup} && !$is_complete;

    drain_output($run);
    delete $runs{$run->{id}};
    release($run);
    respond('ended', $run->{id}, $run->{status}, $run->{late} ? 1 : 0);
  }
}

# ---- Requests and the main loop

# A request that the service would never send kills this process, and all runs with it.
sub handle_request {
  my ($verb, $id, $deadline, @arguments) = @_;
  die "Invalid request\n" if $id !~ /^\d{1,16}\z/;
  die "Invalid request\n" if $verb ne 'stop' && $deadline !~ /^\d{1,20}\z/;

  if ($verb eq 'start' && !$runs{$id}) {
    eval { start_run($id, from_hrtime($deadline), @arguments); 1 } or respond('refused', $id, $@ =~ s/\n\z//r);
    # A burst of starts must not keep another run alive beyond its deadline.
    kill_late_runs();
  } elsif ($verb eq 'renew') {
    $runs{$id}{deadline} = from_hrtime($deadline) if $runs{$id};
  } elsif ($verb eq 'stop') {
    $runs{$id}{is_stopped} = 1 if $runs{$id};
  } else {
    die "Invalid request\n";
  }
}

# Handles all complete requests. Exits if the service has closed the connection.
sub read_requests {
  sysread(STDIN, $requests, $CHUNK_BYTES, length $requests) or exit;

  while (length($requests) >= $LENGTH_BYTES) {
    my $length = unpack 'N', $requests;
    die "Request of $length bytes is too long\n" if $length > 4 * $MB;
    last if length($requests) < $LENGTH_BYTES + $length;

    my $message = substr $requests, 0, $LENGTH_BYTES + $length, '';
    handle_request(unpack 'x4 (N/a*)*', $message);
  }
}

# Sends as much as stdout accepts. Exits if the service has closed the connection.
sub flush_responses {
  return if !length $responses;

  my $count = syswrite STDOUT, $responses;
  exit if !defined $count && $! != POSIX::EAGAIN;
  substr($responses, 0, $count // 0, '');
}

# Waits briefly for a request, for room on stdout, or for output from the given runs. Returns the bit vector of
# the readable descriptors.
sub wait_for_io {
  my @polled = @_;
  my $readable = '';
  my $writable = '';
  vec($readable, POSIX::STDIN_FILENO, 1) = 1 if length($responses) < 64 * $MB;
  vec($writable, POSIX::STDOUT_FILENO, 1) = 1 if length $responses;
  vec($readable, $_->{output}, 1) = 1 for @polled;

  my $timeout_seconds = %runs ? 0.02 : 1;
  my $ready_count = select($readable, $writable, undef, $timeout_seconds);
  return $ready_count > 0 ? $readable : '';
}

sub sleep_briefly {
  select(undef, undef, undef, 0.01);
}

# The main loop never blocks on I/O, so neither the service nor a command can make it miss a deadline.
sub serve {
  fcntl STDOUT, F_SETFL, O_NONBLOCK or die "Cannot use stdout: $!\n";
  my $next_check = 0;

  while (1) {
    my $is_check_due = now() >= $next_check;
    if ($is_check_due) {
      $next_check = now() + $NS_PER_SECOND;
      announce_users();
    }

    my $has_reaped = reap_children();
    report_ended_runs($has_reaped || $is_check_due);
    flush_responses();

    # Backpressure: while the service is not reading our responses, we do not read the output of commands.
    my @polled = length($responses) < $MB ? grep { $_->{output} } values %runs : ();
    my $readable = wait_for_io(@polled);
    read_requests() if vec($readable, POSIX::STDIN_FILENO, 1);

    terminate_stopped_runs();
    kill_late_runs();

    my $chunk_count = 0;
    for my $run (@polled) {
      $chunk_count += forward_output($run) if vec($readable, $run->{output}, 1);
    }

    # Throttle a command that prints endlessly, whose output would otherwise keep the service busy.
    sleep_briefly() if $chunk_count > 0;
  }
}

# ---- Supervision
#
# The launcher consists of two processes. The child serves the requests, and the parent kills all commands as
# soon as the child exits or is stopped, for whatever reason.

# If both processes of an earlier launcher were killed, its cgroups remain. Only the empty ones can be removed.
remove_cgroup($_) for grep { /quorate-run-(\d+)-\w+$/ && !-e "/proc/$1" } list_cgroups('\d+');

my $server = fork // die "Cannot start a process: $!\n";
# Both processes adopt the orphans of commands, which thus remain their descendants.

syscall ${systemCalls.prctl}, $PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0;
serve() if $server == 0;

waitpid $server, POSIX::WUNTRACED;
my $has_failed = $? != 0;

write_file("$_/cgroup.kill", 1) for list_cgroups($server);
while (signal('KILL', map { $_->{pid} } list_descendants())) {
  sleep_briefly();
  reap_children();
}
remove_cgroup($_) for list_cgroups($server);
# The service sees the end of stdout only now, so it cannot repeat a run that still has processes.

exit $has_failed;
`
