# Pushes each line of standard input to a ring, exactly once and in order. Exits with status 0 if all are durable.
# Usage: ruby push.rb 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID <lines
# If the ring uses keys, set ANEL_KEY to the key file.
require 'ffi-rzmq'
require 'msgpack'
require 'securerandom'

FINAL = %w[too_large malformed conflict session_retired wrong_name].freeze # retrying will not help
CURVE = { 'server' => ZMQ::CURVE_SERVERKEY, 'public-key' => ZMQ::CURVE_PUBLICKEY, 'secret-key' => ZMQ::CURVE_SECRETKEY }.freeze
Unavailable = Class.new(StandardError)

def expand_ports(address)
  host, first, last = address.match(/\A(.+):(\d+)(?:\.\.(\d+))?\z/)&.captures
  ports = first.to_i..(last || first).to_i
  abort "invalid address '#{address}': expected HOST:PORT or HOST:FIRST..LAST" if !host || ports.none?
  ports.map { |port| "#{host}:#{port}" }
end

def next_batch
  batch = []
  while batch.size < 100 && (line = $stdin.gets)
    batch << [Process.clock_gettime(Process::CLOCK_REALTIME, :microsecond), line.b.delete_suffix("\n")]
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
    raise Unavailable, 'no answer; if it is running, check ANEL_KEY' if socket.recv_string(frame = +'') < 0
    _, kind, _, *fields = MessagePack.unpack(frame)
    return fields if kind == wanted
    final = FINAL.include?(fields[1]) || fields[0].is_a?(String) # a feed port sends text
    abort "refused: #{fields.join(' ')}" if kind == 'reject' && final
    raise Unavailable, [kind, *fields].join(' ') if %w[reject busy].include?(kind)
  end
end

nodes, id = ARGV[0].split(',').flat_map { |address| expand_ports(address) }, ARGV[1]
abort 'no address: expected HOST:PORT or HOST:FIRST..LAST' if nodes.empty?
key = File.binread(ENV['ANEL_KEY']) unless ENV['ANEL_KEY'].to_s.empty?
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
  socket.setsockopt(ZMQ::SNDTIMEO, 2000)
  CURVE.each do |name, option|
    socket.setsockopt(option, key[/#{name} = "(.{40})"/, 1] || abort("ANEL_KEY has no #{name}")) if key
  end
  socket.connect("tcp://#{node}")
  ask(socket, 'hello', id, instance, sent, session_epoch)
  last, _, facts = answer(socket, 'welcome')
  acked, session_epoch = last, facts['session_epoch'] if sent.zero?
  abort 'a restore has lost acknowledged lines' if last < acked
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
rescue Unavailable => error
  warn "#{node}: #{error.message}"
  socket.close # resend the batch to the next node; the ring deduplicates it
  sleep 0.1
end
