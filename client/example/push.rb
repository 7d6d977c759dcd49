# Pushes each line of standard input to a ring, exactly once and in order. Exits with status 0 if all are durable.
# Usage: ruby push.rb 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID <lines
require 'ffi-rzmq'
require 'msgpack'
require 'securerandom'

FINAL = %w[too_large malformed conflict session_retired].freeze # retrying will not help
Unavailable = Class.new(StandardError)

def next_batch
  batch = []
  while batch.size < 100 && (line = $stdin.gets)
    batch << [Process.clock_gettime(Process::CLOCK_REALTIME, :microsecond), line.chomp]
    break unless IO.select([$stdin], nil, nil, 0) # do not wait for more input
  end
  batch
end

def ask(socket, *request)
  socket.send_string([1, *request].to_msgpack)
end

# Returns the fields of the next matching reply. Raises Unavailable on a timeout or a temporary error.
def answer(socket, wanted)
  loop do
    raise Unavailable if socket.recv_string(frame = +'') < 0
    _, kind, _, *fields = MessagePack.unpack(frame)
    return fields if kind == wanted
    abort "refused: #{fields.join(' ')}" if kind == 'reject' && FINAL.include?(fields[1])
    raise Unavailable if %w[reject busy].include?(kind)
  end
end

nodes, id = ARGV[0].split(','), ARGV[1]
instance = SecureRandom.random_number(1...2**64)
session_epoch = 0 # from the first node's welcome
sent = 0  # the highest client sequence sent to any node
acked = 0 # the highest durable client sequence
context = ZMQ::Context.new
batch = next_batch

nodes.cycle do |node|
  socket = context.socket(ZMQ::DEALER)
  socket.setsockopt(ZMQ::LINGER, 0)
  socket.setsockopt(ZMQ::RCVTIMEO, 2000)
  socket.connect("tcp://#{node}")
  ask(socket, 'hello', id, instance, sent, session_epoch)
  last, _, facts = answer(socket, 'welcome')
  acked, session_epoch = last, facts['session_epoch'] if sent.zero?
  until batch.empty?
    sent = acked + batch.size
    ask(socket, 'push', id, instance, acked + 1, batch)
    nil while answer(socket, 'ack').first < sent
    acked = sent
    batch = next_batch
  end
  ask(socket, 'bye', id, instance)
  answer(socket, 'bye') rescue Unavailable # all messages are already durable
  exit
rescue Unavailable
  socket.close # resend the batch to the next node; the ring deduplicates it
  sleep 0.1
end
