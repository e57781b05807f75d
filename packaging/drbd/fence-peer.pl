# The first attempt of bin/picket-drbd-fence-peer: perl fence-peer.pl SOCKET NODE OPTION PROGRAM [--timeout SECONDS]
#
# When a cable fails, DRBD calls the handler for all resources concurrently, while the guests' writes wait. Starting
# Node.js thirty times would take seconds of CPU time and a gigabyte of memory. This script sends the same request as
# src/apps/cli/drbd-fence-peer.ts, and prints the same result. In any unusual case, it executes that program instead.
# It loads no modules, which would take longer than the request.
my ($socket, @command) = @ARGV;
my @options = splice @command, 3;

sub fall_back {
  exec @command, @_ or die "cannot run $command[0]: $!\n";
}

my ($resource, $id, $address) = @ENV{qw(DRBD_RESOURCE DRBD_PEER_NODE_ID DRBD_PEER_ADDRESS)};
my $peers = $ENV{$id eq '' ? 'DRBD_PEERS' : "DRBD_NODE_ID_$id"};
my ($timeout) = @options ? "@options" =~ /^--timeout ([1-9]\d*)\z/ : 60;
my $is_plain = "$resource/$peers/$id/$address" =~ m{^\w[\w.-]*/[\w. -]+/\d{0,2}/[\w.:]+\z};
fall_back @options unless $is_plain && $timeout > 0 && $timeout <= 600;

my $peer_id = $id eq '' ? '' : qq("peerId":$id,);
my $body = qq({"peers":"$peers","address":"$address",$peer_id"patience":$timeout});
my @head = ("POST /v1/drbd/$resource/fence-peer HTTP/1.0", 'Content-Type: application/json', 'Content-Length: ' . length $body);
my ($AF_UNIX, $SOCK_STREAM) = (1, 1);
# picketd responds when the timeout expires, so the client waits this many seconds longer.
my $GRACE = 5;

$SIG{ALRM} = $SIG{PIPE} = sub { die };
my $reply = eval {
  alarm $timeout + $GRACE;
  socket my $daemon, $AF_UNIX, $SOCK_STREAM, 0 or die;
  connect $daemon, pack 'S Z*', $AF_UNIX, $socket or die;
  syswrite $daemon, join "\r\n", @head, '', $body;
  join '', <$daemon>;
};
my $left = alarm(0) - $GRACE;

my ($outcome, $message) = map { $reply =~ /[{,]"$_":"((?:[^"\\]|\\.)*)"/ } qw(outcome message);
fall_back '--timeout', $left > 1 ? $left : 1 unless $reply =~ m{^HTTP/\S+ 200 } && defined $message;

$message =~ s/\\(?:(["\\])|.)/$1 || ' '/ge;
print 'picket-drbd-fence-peer: ', $outcome eq 'frozen' ? 'not fenced, ' : '', "$resource: $message\n";
exit 1 unless $outcome eq 'fenced' || $outcome eq 'outdated';
print "$outcome\n";
