#!/usr/bin/perl
# Pushes each line of standard input to a ring, exactly once and in order. Exits with status 0 if all are durable.
# Usage: perl push.pl 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID <lines
# If the ring uses keys, set ANEL_KEY to the key file.
use strict;
use warnings;
use Data::MessagePack;
use IO::Select;
use Time::HiRes qw(sleep time);
use ZMQ::FFI qw(ZMQ_DEALER ZMQ_RCVTIMEO ZMQ_SNDTIMEO ZMQ_CURVE_SERVERKEY ZMQ_CURVE_PUBLICKEY ZMQ_CURVE_SECRETKEY);

my $FINAL = qr/^(too_large|malformed|conflict|session_retired|wrong_name)$/;    # retrying will not help
my @nodes = map { expand_ports($_) } split /,/, $ARGV[0] or die "no address: expected HOST:PORT or HOST:FIRST..LAST\n";
my $id    = $ARGV[1];
open my $random, '<:raw', '/dev/urandom' or die "/dev/urandom: $!";
read $random, my $bytes, 8;
my $instance = unpack 'Q', $bytes;
my $session_epoch = 0;    # from the first node's welcome
my $sent     = 0;    # the highest client sequence sent to any node
my $acked    = 0;    # the highest durable client sequence
my $context  = ZMQ::FFI->new;
my $socket;

my %curve;    # socket option => key
if ($ENV{ANEL_KEY}) {
    open my $file, '<', $ENV{ANEL_KEY} or die "$ENV{ANEL_KEY}: $!";
    my %key = map { /(\S+) = "(.{40})"/ } <$file>;
    @curve{ ZMQ_CURVE_SERVERKEY, ZMQ_CURVE_PUBLICKEY, ZMQ_CURVE_SECRETKEY } =
        map { $key{$_} // die "ANEL_KEY has no $_" } qw(server public-key secret-key);
}

sub expand_ports {
    my ($address) = @_;
    my ($host, $first, $last) = $address =~ /^(.+):(\d+)(?:\.\.(\d+))?$/;
    $last //= $first;
    die "invalid address '$address': expected HOST:PORT or HOST:FIRST..LAST\n" if !defined $host || $last < $first;
    return map { "$host:$_" } $first .. $last;
}

sub next_batch {
    my @batch;
    while (@batch < 100 && defined(my $line = <STDIN>)) {
        chomp $line;
        push @batch, [time * 1e6, $line];
        last unless IO::Select->new(\*STDIN)->can_read(0);    # do not wait for more input
    }
    return @batch;
}

sub ask { $socket->send(Data::MessagePack->pack([1, @_])) }

# Returns the fields of the next matching reply. Dies on a timeout or a temporary error.
sub answer {
    my ($wanted) = @_;
    while (1) {
        my (undef, $kind, undef, @fields) = @{ Data::MessagePack->unpack($socket->recv) };
        return @fields if $kind eq $wanted;
        if ($kind eq 'reject' && ($fields[1] =~ $FINAL || $fields[0] =~ /\D/)) {    # a feed port sends text
            print STDERR "refused: @fields\n";
            exit 1;
        }
        die "$kind @fields\n" if $kind eq 'reject' || $kind eq 'busy';
    }
}

my @batch = next_batch();
while (1) {
    eval {
        $socket = $context->socket(ZMQ_DEALER);
        $socket->set_linger(0);
        $socket->set($_, 'int', 2000) for ZMQ_SNDTIMEO, ZMQ_RCVTIMEO;
        $socket->set($_, 'string', $curve{$_}) for keys %curve;
        $socket->connect("tcp://$nodes[0]");
        ask('hello', $id, $instance, $sent, $session_epoch);
        my ($last, undef, $facts) = answer('welcome');
        ($acked, $session_epoch) = ($last, $facts->{session_epoch}) if $sent == 0;
        if ($last < $acked) {
            print STDERR "a restore has lost acknowledged lines\n";
            exit 1;
        }
        while (@batch) {
            $sent = $acked + @batch;
            ask('push', $id, $instance, $acked + 1, \@batch);
            1 while (answer('ack'))[0] < $sent;
            $acked = $sent;
            @batch = next_batch();
        }
        ask('bye', $id, $instance);
        eval { answer('bye') };    # all messages are already durable
        exit 0;
    };
    warn "$nodes[0]: ", $@ =~ /^zmq_\w*(send|recv)/ ? "no answer; if it is running, check ANEL_KEY\n" : $@;
    push @nodes, shift @nodes;    # resend the batch to the next node; the ring deduplicates it
    sleep 0.1;
}
