# The editor, which changes the node list in corosync.conf on behalf of the service. Like the launcher, it runs
# as root. docs/operate/security.md explains what it trusts.
#
# Its arguments are three directories: the one that contains corosync.conf, the service's data directory, and a
# private directory that serves as a lock. Only root may read the last one, because any reader could lock it.
#
# The editor reads a single request from stdin, up to the end of the input, and responds with `ok` or an error
# message. A request consists of `add` and `remove` lines, or of the single line `leave`:
#
#   add NODEID NAME ADDRESS…   adds a node, unless the file has its id. There is one address for each link
#   remove NODEID              removes a node, if the file has it
#   leave                      stops the service and Corosync, archives the data, and deletes the file and the key

use strict;
use Errno;
use Fcntl ':flock';
use IO::Handle;
use POSIX 'strftime';

my ($conf_dir, $data_dir, $private_dir) = @ARGV;
my $path = "$conf_dir/corosync.conf";

# The contents of corosync.conf, which are edited in memory and then saved.
my $conf;

my $REQUEST_BYTES_MAX = 65536;
my $REQUEST_TIMEOUT_SECONDS = 10;

# Text up to the next brace that is not part of a comment.
my $plain = qr/(?:^[ \t]*#.*|[^{}])*+/m;
my $node_block = qr/^[ \t]*node\s*\{$plain\}[ \t\r]*\n/m;

umask 022;
# After "leave", the service is no longer there to read the response.

$SIG{PIPE} = 'IGNORE';

# Returns whether the text contains the line "KEY: VALUE". The key is a pattern, and the value is literal.
sub has_setting {
  my ($text, $key, $value) = @_;
  return $text =~ /^\s*$key\s*:\s*\Q$value\E\s*$/m;
}

sub add_node {
  my ($nodeid, $name, @addresses) = @_;
  return if has_setting($conf, 'nodeid', $nodeid);

  # Any of these conflicts would make Corosync reject the file, and would also prevent its next start.
  my @blocks = $conf =~ /$node_block/g;
  for my $other (@blocks) {
    die "Another node has the name $name\n" if has_setting($other, 'name', $name);
    for my $address (@addresses) {
      die "Another node has the address $address\n" if has_setting($other, 'ring\d_addr', $address);
    }

    my @other_links = $other =~ /^\s*ring\d_addr\s*:/mg;
    die "Node $nodeid needs one address for each link\n" if @addresses != @other_links;
  }

  my $links = join '', map { "    ring" . $_ . "_addr: $addresses[$_]\n" } 0 .. $#addresses;
  my $entry = "  node {\n    nodeid: $nodeid\n    name: $name\n$links  }\n";

  # Insert the entry before the closing brace of the nodelist section.
  $conf =~ s/^\s*nodelist\s*\{$plain(?:\{$plain\}$plain)*+\K\}/$entry}/m or die "$path has no nodelist\n";
}

sub remove_node {
  my ($nodeid) = @_;
  $conf =~ s/($node_block)/my $entry = $1; has_setting($entry, 'nodeid', $nodeid) ? '' : $entry/ge;
  has_setting($conf, 'nodeid', $nodeid) and die "Cannot find the block of node $nodeid in $path\n";
}

# Replaces corosync.conf atomically and durably.
sub save {
  $conf =~ $node_block or die "No node would be left\n";

  open(my $file, '>', "$path.new") or die "Cannot create $path.new: $!\n";
  print $file $conf and $file->flush and $file->sync and close $file or die "Cannot write $path.new: $!\n";
  rename "$path.new", $path or die "Cannot replace $path: $!\n";

  open(my $parent, '<', $conf_dir) or die "Cannot open $conf_dir: $!\n";
  $parent->sync or die "Cannot sync $conf_dir: $!\n";
}

# Moves the service's data aside, and returns its new path.
sub archive {
  my $archive = $data_dir . strftime('.removed-%Y%m%dT%H%M%SZ', gmtime);
  return $archive if rename $data_dir, $archive;
  $!{EBUSY} or die "Cannot move $data_dir to $archive: $!\n";
  # A mount point cannot be renamed, so we move its contents instead. Neither cp -R nor rm -r follows
  # symbolic links, which the service could have planted.

  opendir(my $directory, $data_dir) or die "Cannot read $data_dir: $!\n";
  my @paths = map { "$data_dir/$_" } grep { !/\A(\.\.?|lost\+found)\z/ } readdir $directory;
  mkdir $archive, 0700 or die "Cannot create $archive: $!\n";
  if (@paths && (system('cp', '-R', '--', @paths, $archive) || system('sync', '-f', $archive))) {
    system('rm', '-rf', $archive);
    die "Cannot copy $data_dir to $archive. Is that disk full?\n";
  }

  system('rm', '-rf', '--', @paths) == 0 or die "Cannot empty $data_dir\n";
  return $archive;
}

# Archives the data, stops Corosync and deletes its files. Returns a sentence that says where the data went.
sub decommission {
  my $data_note = -e $data_dir ? 'Its data is in ' . archive() : 'It had no data';

  # Corosync stops only now, so that the other hosts can take its departure as proof of success.
  system('systemctl', 'disable', '--now', '--quiet', 'corosync') == 0 or die "Cannot stop Corosync\n";

  # Without the key, the service cannot restart. corosync.conf goes last, as its absence means that we have left.
  for my $file ("$conf_dir/authkey", $path) {
    unlink $file or $!{ENOENT} or die "Cannot delete $file: $!\n";
  }
  return $data_note;
}

# The service is stopped first, so it cannot receive an error directly. After a failure, we save the error and
# restart the service, which repeats its request and gets the saved error as the response.
sub leave {
  my $failure_path = "$private_dir/failure";
  if (open(my $file, '<', $failure_path)) {
    unlink $failure_path;
    die scalar <$file>;
  }

  # The service has to drain while Corosync is still running.
  system('systemctl', 'stop', 'quorate') == 0 or die "Cannot stop the service\n";

  my $data_note = eval { decommission() };
  if ($data_note) {
    warn "This host has left its cluster. $data_note\n";
    return;
  }

  my $error = $@;
  if (open(my $file, '>', $failure_path)) {
    print $file $error;
  }
  system('systemctl', 'start', '--no-block', 'quorate');
  die $error;
}

# These strict patterns keep the service from writing any other setting into the file.
sub apply_line {
  my ($line) = @_;
  if ($line =~ /\Aadd ([1-9]\d{0,4} \w[\w.-]{0,63}(?: [\da-f:.]{2,45}){1,8})\n\z/) {
    add_node(split ' ', $1);
  } elsif ($line =~ /\Aremove ([1-9]\d{0,4})\n\z/) {
    remove_node($1);
  } else {
    die "Invalid request\n";
  }
}

sub handle_request {
  alarm $REQUEST_TIMEOUT_SECONDS;
  read STDIN, my $request, $REQUEST_BYTES_MAX;
  alarm 0;

  open(my $lock, '<', $private_dir) or die "Cannot open $private_dir: $!\n";
  flock $lock, LOCK_EX or die "Cannot lock $private_dir: $!\n";

  # Leaving twice is not an error, because both the service and "quorate cluster join" may ask for it.
  return if $request eq "leave\n" && !-e $path && $!{ENOENT};

  open(my $file, '<', $path) or die "Cannot read $path: $!\n";
  $conf = do { local $/; <$file> };
  $conf =~ s/\A\xEF\xBB\xBF//; # A byte order mark.
  $conf =~ /^# Managed by "quorate cluster"/m or die qq{"quorate cluster" does not manage $path\n};
  return leave() if $request eq "leave\n";

  my $original = $conf;
  apply_line($_) for split /^/, $request;
  save() if $conf ne $original;
}

if (eval { handle_request(); 1 }) {
  print "ok\n";
} else {
  warn $@;
  print $@;
}
