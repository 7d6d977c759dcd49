<?php
// Pushes each line of standard input to a ring, once and in order. Exit code 0: all of them are durable.
// Usage: php push.php 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID <lines

const FINAL_CODES = ['too_large', 'malformed', 'conflict', 'session_retired']; // any other node would say the same

function next_batch(): array
{
    $batch = [];
    while (count($batch) < 100 && ($line = fgets(STDIN)) !== false) {
        $batch[] = [microtime(true) * 1e6, rtrim($line, "\n")];
        [$input, $none] = [[STDIN], null];
        if (stream_select($input, $none, $none, 0) === 0) break; // no line waits for the next
    }
    return $batch;
}

function ask(ZMQSocket $socket, mixed ...$request): void
{
    $socket->send(msgpack_pack([1, ...$request]));
}

/** The fields of the next answer of this kind. Throws when the node is silent, or cannot serve us now. */
function answer(ZMQSocket $socket, string $wanted): array
{
    while (($frame = $socket->recv()) !== false) {
        $answer = msgpack_unpack($frame);
        [$kind, $fields] = [$answer[1], array_slice($answer, 3)];
        if ($kind === $wanted) return $fields;
        if ($kind === 'reject' && in_array($fields[1], FINAL_CODES)) {
            fwrite(STDERR, 'refused: ' . implode(' ', $fields) . "\n");
            exit(1);
        }
        if ($kind === 'reject' || $kind === 'busy') throw new RuntimeException($kind);
    }
    throw new RuntimeException('silence');
}

[, $nodes, $id] = $argv;
$nodes = explode(',', $nodes);
$instance = random_int(PHP_INT_MIN, PHP_INT_MAX);
$session_epoch = 0; // from the first node's welcome
$sent = 0;  // the last client sequence that any node was sent
$acked = 0; // the last one that is durable
$batch = next_batch();

for ($turn = 0; ; $turn++) {
    $socket = new ZMQSocket(new ZMQContext(), ZMQ::SOCKET_DEALER);
    $socket->setSockOpt(ZMQ::SOCKOPT_LINGER, 0);
    $socket->setSockOpt(ZMQ::SOCKOPT_RCVTIMEO, 2000);
    $socket->connect('tcp://' . $nodes[$turn % count($nodes)]);
    try {
        ask($socket, 'hello', $id, $instance, $sent, $session_epoch);
        [$last, , $facts] = answer($socket, 'welcome');
        if ($sent === 0) [$acked, $session_epoch] = [$last, $facts['session_epoch']];
        while ($batch) {
            $sent = $acked + count($batch);
            ask($socket, 'push', $id, $instance, $acked + 1, $batch);
            while (answer($socket, 'ack')[0] < $sent);
            $acked = $sent;
            $batch = next_batch();
        }
        ask($socket, 'bye', $id, $instance);
        try { answer($socket, 'bye'); } catch (RuntimeException) {} // all is durable already
        exit(0);
    } catch (RuntimeException) {
        usleep(100_000); // the next node gets the same batch again; the ring writes it once
    }
}
