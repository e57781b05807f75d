#!/usr/bin/perl
# Controls the devices of the lab's DRBD. Reads one command per line, and replies with an empty line or an error.
#   write DEVICE 0|1            whether it can be written
#   freeze DEVICE 0|1 PID ...   whether its I/O is suspended; the PIDs are the processes that have it open
# I/O is suspended with the lowest cgroup limit, two bytes a second. All devices are restored when standard input closes,
# because a process with suspended I/O cannot be killed, and a loop device would stay read-only for its next user.
use strict;
use warnings;

my $BLKROSET = 0x125d;
$| = 1;
$SIG{$_} = 'IGNORE' for qw(INT TERM HUP PIPE);

my ($blkio, $unified) = ('', '');
for (split /\n/, take('/proc/mounts')) {
  my (undef, $path, $type, $options) = split;
  $blkio = $path if $type eq 'cgroup' && $options =~ /\bblkio\b/;
  $unified = $path if $type eq 'cgroup2';
}
# The limit applies to this group. With cgroup v1, it is the group that contains the whole lab.
$blkio .= $1 if take('/proc/self/cgroup') =~ m{:blkio:(/.+)} && -d $blkio . $1;

sub take {
  open(my $file, '<', $_[0]) or return '';
  local $/;
  return <$file> // '';
}

sub put {
  my ($path, $text) = @_;
  open(my $file, '>', $path) or die "$path: $!\n";
  (syswrite($file, $text) // 0) == length $text or die "$path, $text: $!\n";
}

sub writable {
  my ($device, $yes) = @_;
  open(my $file, '<', $device) or die "$device: $!\n";
  ioctl($file, $BLKROSET, pack('i', $yes ? 0 : 1)) or die "$device: $!\n";
}

# Returns the action that resumes the I/O.
sub freeze {
  my ($device, @holders) = @_;
  my $number = (stat $device)[6];
  my $id = ($number >> 8 & 0xfff) . ':' . ($number & 0xff | $number >> 12 & 0xfff00);
  if ($blkio) {
    my @limits = map { "$blkio/blkio.throttle.${_}_bps_device" } qw(read write);
    put($_, "$id 2") for @limits;
    return sub { put($_, "$id 0") for @limits };
  }
  # cgroup v2 has no limits for the group that holds everything.
  my $group = $unified . '/picket-lab-' . ($device =~ s{.*/}{}r);
  put("$unified/cgroup.subtree_control", '+io');
  mkdir $group;
  put("$group/io.max", "$id rbps=2 wbps=2");
  my %home = map { $_ => take("/proc/$_/cgroup") =~ /^0::(.*)$/m ? $1 : '/' } @holders;
  put("$group/cgroup.procs", $_) for @holders;
  return sub {
    put("$group/io.max", "$id rbps=max wbps=max");
    -d "/proc/$_" && put("$unified$home{$_}/cgroup.procs", $_) for @holders;
    rmdir $group;
  };
}

my (%thaw, %readonly);
while (<STDIN>) {
  my ($order, $device, $yes, @holders) = split;
  eval {
    if ($order eq 'write') {
      $readonly{$device} = !$yes;
      writable($device, $yes);
    } elsif ($yes) {
      my $thaw = $thaw{$device} // freeze($device, @holders);
      $thaw{$device} = $thaw;
    } elsif (my $thaw = delete $thaw{$device}) {
      $thaw->();
    }
  };
  print $@ || "\n";
}
eval { $_->() } for values %thaw;
eval { writable($_, 1) } for grep { $readonly{$_} } keys %readonly;
