# The editor of the node list: the second of the two programs that run as root. README.md says what it trusts.
#
# Its arguments are three directories: that of corosync.conf, the service's data directory, and one to lock. Only root
# may read the last one, because every reader can lock it. The editor reads one request from stdin, until the end of the
# input, and responds with `ok` or the reason for its rejection. Each line of a request is one of:
#
#   add NODEID NAME ADDRESS…   adds a node, unless the file has its id. There is one address for each link
#   remove NODEID              removes a node, if the file has it
#   leave                      stops the service and Corosync, archives the storage, and deletes the file and the key

use strict;
use Errno;
use Fcntl ':flock';
use IO::Handle;
use POSIX 'strftime';

my ($folder, $storage, $private) = @ARGV;
my $path = "$folder/corosync.conf";
my $conf;
# Text up to the next brace that is not part of a comment.
my $plain = qr/(?:^[ \t]*#.*|[^{}])*+/m;
my $block = qr/^[ \t]*node\s*\{$plain\}[ \t]*\n/m;
umask 022;
# The service ends before it can read the response to "leave".
$SIG{PIPE} = 'IGNORE';

sub has { my ($text, $key, $value) = @_; return $text =~ /^\s*$key\s*:\s*\Q$value\E\s*$/m }

sub add {
  my ($nodeid, $name, @addresses) = @_;
  return if has($conf, 'nodeid', $nodeid);
  # Corosync would reject the file, also at its next start.
  my @blocks = $conf =~ /$block/g;
  for my $other (@blocks) {
    has($other, 'name', $name) and die "Another node has the name $name\n";
    has($other, 'ring\d_addr', $_) and die "Another node has the address $_\n" for @addresses;
    @addresses == (() = $other =~ /^\s*ring\d_addr\s*:/mg) or die "Node $nodeid needs one address for each link\n";
  }
  my $links = join '', map { "    ring" . $_ . "_addr: $addresses[$_]\n" } 0 .. $#addresses;
  my $entry = "  node {\n    nodeid: $nodeid\n    name: $name\n$links  }\n";
  $conf =~ s/^\s*nodelist\s*\{$plain(?:\{$plain\}$plain)*+\K\}/$entry}/m or die "$path has no nodelist\n";
}

sub remove {
  my ($nodeid) = @_;
  $conf =~ s/($block)/my $entry = $1; has($entry, 'nodeid', $nodeid) ? '' : $entry/ge;
  has($conf, 'nodeid', $nodeid) and die "Cannot find the block of node $nodeid in $path\n";
}

sub save {
  $conf =~ $block or die "No node would be left\n";
  open(my $file, '>', "$path.new") or die "Cannot create $path.new: $!\n";
  print $file $conf and $file->flush and $file->sync and close $file or die "Cannot write $path.new: $!\n";
  rename "$path.new", $path or die "Cannot replace $path: $!\n";
  open(my $parent, '<', $folder) or die "Cannot open $folder: $!\n";
  $parent->sync or die "Cannot sync $folder: $!\n";
}

sub archive {
  my $archive = $storage . strftime('.removed-%Y%m%dT%H%M%SZ', gmtime);
  return $archive if rename $storage, $archive;
  $!{EBUSY} or die "Cannot move $storage to $archive: $!\n";
  # A mount point cannot be renamed. Neither cp -R nor rm -r follows a link that the service may have made.
  opendir(my $directory, $storage) or die "Cannot read $storage: $!\n";
  my @paths = map { "$storage/$_" } grep { !/\A(\.\.?|lost\+found)\z/ } readdir $directory;
  mkdir $archive, 0700 or die "Cannot create $archive: $!\n";
  if (@paths && (system('cp', '-R', '--', @paths, $archive) || system('sync', '-f', $archive))) {
    system('rm', '-rf', $archive);
    die "Cannot copy $storage to $archive. Is that disk full?\n";
  }
  system('rm', '-rf', '--', @paths) == 0 or die "Cannot empty $storage\n";
  return $archive;
}

# Corosync stops last, so the other hosts can take its end as proof of success.
sub leave {
  # After a failure, the service is started again. It repeats its request, and then reports this response.
  my $failure = "$private/failure";
  if (open(my $file, '<', $failure)) { unlink $failure; die scalar <$file> }
  # The service drains while Corosync still runs.
  system('systemctl', 'stop', 'quorate') == 0 or die "Cannot stop the service\n";
  my $data = eval {
    my $data = -e $storage ? 'Its data is in ' . archive() : 'It had no data';
    system('systemctl', 'disable', '--now', '--quiet', 'corosync') == 0 or die "Cannot stop Corosync\n";
    # Without the key, the service does not start again. corosync.conf goes last: without it, the host has left.
    unlink $_ or $!{ENOENT} or die "Cannot delete $_: $!\n" for "$folder/authkey", $path;
    $data;
  };
  return warn "This host has left its cluster. $data\n" if $data;
  my $problem = $@;
  if (open(my $file, '>', $failure)) { print $file $problem }
  system('systemctl', 'start', '--no-block', 'quorate');
  die $problem;
}

sub obey {
  alarm 10;
  read STDIN, my $request, 65536;
  alarm 0;
  open(my $lock, '<', $private) or die "Cannot open $private: $!\n";
  flock $lock, LOCK_EX or die "Cannot lock $private: $!\n";
  # The service and "quorate cluster join" may both ask to leave.
  return if $request eq "leave\n" && !-e $path && $!{ENOENT};
  open(my $file, '<', $path) or die "Cannot read $path: $!\n";
  my $before = $conf = do { local $/; <$file> };
  $conf =~ /^# Managed by "quorate cluster"/m or die qq{"quorate cluster" does not manage $path\n};
  return leave() if $request eq "leave\n";
  for (split /^/, $request) {
    if (/\Aadd ([1-9]\d{0,4} \w[\w.-]{0,63}(?: [\da-f:.]{2,45}){1,8})\n\z/) { add(split ' ', $1) }
    elsif (/\Aremove ([1-9]\d{0,4})\n\z/) { remove($1) }
    else { die "Invalid request\n" }
  }
  return if $conf eq $before;
  save();
}

print eval { obey(); "ok\n" } // do { warn $@; $@ };
