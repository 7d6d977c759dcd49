<?php
// Pushes each line of standard input to a ring, exactly once and in order. Exits with status 0 if all are durable.
// Usage: php push.php 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID <lines
// If the ring uses keys, set ANEL_KEY to the key file.

const FINAL_CODES = ['too_large', 'malformed', 'conflict', 'session_retired', 'wrong_name']; // retrying will not help
const CURVE = ['server' => ZMQ::SOCKOPT_CURVE_SERVERKEY, 'public-key' => ZMQ::SOCKOPT_CURVE_PUBLICKEY,
               'secret-key' => ZMQ::SOCKOPT_CURVE_SECRETKEY];

function fail(string $why): never
{
    fwrite(STDERR, "$why\n");
    exit(1);
}

function expand_ports(string $address): array
{
    if (!preg_match('/^(.+):(\d+)(?:\.\.(\d+))?$/', $address, $parts) || end($parts) < $parts[2]) {
        fail("invalid address '$address': expected HOST:PORT or HOST:FIRST..LAST");
    }
    return array_map(fn ($port) => "$parts[1]:$port", range((int) $parts[2], (int) end($parts)));
}

function next_batch(): array
{
    $batch = [];
    while (count($batch) < 100 && ($line = fgets(STDIN)) !== false) {
        $batch[] = [microtime(true) * 1e6, rtrim($line, "\n")];
        [$input, $none] = [[STDIN], null];
        if (stream_select($input, $none, $none, 0) === 0) break; // do not wait for more input
    }
    return $batch;
}

function ask(ZMQSocket $socket, mixed ...$request): void
{
    $socket->send(msgpack_pack([1, ...$request]));
}

/** Returns the fields of the next matching reply. Throws on a timeout or a temporary error. */
function answer(ZMQSocket $socket, string $wanted): array
{
    while (($frame = $socket->recv()) !== false) {
        $answer = msgpack_unpack($frame);
        [$kind, $fields] = [$answer[1], array_slice($answer, 3)];
        if ($kind === $wanted) return $fields;
        if ($kind === 'reject' && (in_array($fields[1], FINAL_CODES) || is_string($fields[0]))) { // a feed port sends text
            fail('refused: ' . implode(' ', $fields));
        }
        if ($kind === 'reject' || $kind === 'busy') throw new RuntimeException("$kind " . implode(' ', $fields));
    }
    throw new RuntimeException('no answer; if it is running, check ANEL_KEY');
}

[, $nodes, $id] = $argv;
$nodes = array_merge(...array_map('expand_ports', explode(',', $nodes)));
$instance = random_int(PHP_INT_MIN, PHP_INT_MAX);
$session_epoch = 0; // from the first node's welcome
$sent = 0;  // the highest client sequence sent to any node
$acked = 0; // the highest durable client sequence
$batch = next_batch();

for ($turn = 0; ; $turn++) {
    $socket = new ZMQSocket(new ZMQContext(), ZMQ::SOCKET_DEALER);
    $socket->setSockOpt(ZMQ::SOCKOPT_LINGER, 0);
    $socket->setSockOpt(ZMQ::SOCKOPT_RCVTIMEO, 2000);
    $socket->setSockOpt(ZMQ::SOCKOPT_SNDTIMEO, 2000);
    foreach (getenv('ANEL_KEY') ? CURVE : [] as $name => $option) {
        preg_match("/$name = \"(.{40})\"/", file_get_contents(getenv('ANEL_KEY')), $key);
        $socket->setSockOpt($option, $key[1] ?? throw new Error("ANEL_KEY has no $name"));
    }
    $socket->connect('tcp://' . $nodes[$turn % count($nodes)]);
    try {
        ask($socket, 'hello', $id, $instance, $sent, $session_epoch);
        [$last, , $facts] = answer($socket, 'welcome');
        if ($sent === 0) [$acked, $session_epoch] = [$last, $facts['session_epoch']];
        if ($last < $acked) fail('a restore has lost acknowledged lines');
        while ($batch) {
            $sent = $acked + count($batch);
            ask($socket, 'push', $id, $instance, $acked + 1, $batch);
            while (answer($socket, 'ack')[0] < $sent);
            $acked = $sent;
            $batch = next_batch();
        }
        ask($socket, 'bye', $id, $instance);
        try { answer($socket, 'bye'); } catch (RuntimeException) {} // all messages are already durable
        exit(0);
    } catch (RuntimeException $error) {
        fwrite(STDERR, $nodes[$turn % count($nodes)] . ": {$error->getMessage()}\n");
        usleep(100_000); // resend the batch to the next node; the ring deduplicates it
    }
}
