#!/bin/sh
# The service `setup` of three-machines.yml. It does once what an operator does on real machines: it generates the servers'
# password, creates a client key, and copies the ring's secret key to the other machines.
set -eu
if [ "$(id -u)" = 0 ]; then
    chown anel:anel /logins /machine_1 /machine_2 /machine_3
    exec as-owner /logins "$0"
fi
umask 077
cd /logins

[ -s password ] || od -An -N16 -tx1 /dev/urandom | tr -d ' \n' >password
login=anel:$(cat password)
cat >nats.conf <<END
PASSWORD: "${login#*:}"
ROUTES: ["nats://$login@nats_1:6222", "nats://$login@nats_2:6222", "nats://$login@nats_3:6222"]
END
mkdir -p bin
for program in anel aneld; do ln -sf /opt/demo/with-login.sh bin/$program; done

# On a ring that has run before, the command exits with 1, and the node publishes the key when it starts.
[ -e demo.key_secret ] || anel key new demo /machine_1 || [ -e demo.key_secret ]
for folder in /machine_2/.anel /machine_3/.anel; do
    mkdir -p $folder
    [ -e $folder/server.key_secret ] || cp /machine_1/.anel/server.key_secret $folder
done
