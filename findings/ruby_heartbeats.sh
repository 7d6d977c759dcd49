#!/usr/bin/env bash
# ffi-rzmq for Ruby has constants for ZeroMQ's heartbeats and for ROUTER_HANDOVER, and cannot set any of them:
# setsockopt raises a TypeError, because these options are missing from its own list of types. A call of libzmq itself
# works.
# Needs Debian's apt-get; what it fetches is unpacked into a temporary folder.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
mkdir -p lists/partial archives/partial
touch status
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' | grep -v security | sed -n 1p)
echo "deb $mirror bookworm main" >sources.list
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$folder/sources.list" -o Dir::Etc::sourceparts=/dev/null
     -o "Dir::State::lists=$folder/lists" -o "Dir::State::status=$folder/status" -o "Dir::Cache=$folder"
     -o APT::Sandbox::User=root -o Debug::NoLocking=true)
"${apt[@]}" update
"${apt[@]}" install --download-only --no-install-recommends 'ruby-ffi-rzmq=2.0.7-*' 'libzmq5=4.3.4-*' ||
    { echo "these packages of Debian 12 cannot be had"; exit 2; }
for package in archives/*.deb; do dpkg-deb -x "$package" root; done
libraries=$(echo "$folder"/root/usr/lib/*-linux-gnu*)
ruby() {
    local code=("$folder"/root/usr/lib/ruby/{3.1.0,vendor_ruby} "$libraries"/ruby/{3.1.0,vendor_ruby/3.1.0})
    mapfile -t -O ${#code[@]} code < <(find "$folder/root" -path '*/rubygems-integration/*' \( -name lib -o -name 'ffi-[0-9]*' \) -type d)
    LD_LIBRARY_PATH=$libraries root/usr/bin/ruby3.1 --disable-gems "${code[@]/#/-I}" "$@"
}

seen=$(ruby -rffi-rzmq -e '
socket = ZMQ::Context.new.socket(ZMQ::ROUTER)
%i[LINGER HEARTBEAT_IVL ROUTER_HANDOVER].each do |name|
  puts "#{name} #{socket.setsockopt(ZMQ.const_get(name), 1) rescue $!.class}"
end
one = FFI::MemoryPointer.new(:int).write_int(1)
puts "HEARTBEAT_IVL by LibZMQ #{LibZMQ.zmq_setsockopt(socket.socket, ZMQ::HEARTBEAT_IVL, one, 4)}"')
expected='LINGER 0
HEARTBEAT_IVL TypeError
ROUTER_HANDOVER TypeError
HEARTBEAT_IVL by LibZMQ 0'

ruby -rffi-rzmq -e 'puts "ffi-rzmq #{ZMQ::VERSION}, libzmq #{LibZMQ.version.values.join(".")}"'
echo "setsockopt raises an error for options that libzmq itself takes (0 is success):"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }
