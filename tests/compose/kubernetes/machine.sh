#!/usr/bin/env bash
# machine.sh NUMBER CGROUP: sets up a Kubernetes node in the network, mount and UTS namespaces that cluster.py has created.
# It runs in that node's folder, which contains the configuration files.
set -euo pipefail
number=$1

# Kubernetes manages the whole cgroup tree that it sees, so it gets a branch as its root.
if [ $# -eq 2 ]; then
    for hierarchy in $2; do echo $$ >"$hierarchy/cgroup.procs"; done
    exec unshare --cgroup "$0" "$number"
fi
mapfile -t hierarchies < <(awk '$3 == "cgroup" { print $2, $4 }' /proc/self/mounts)
umount --recursive /sys/fs/cgroup
mount -t tmpfs none /sys/fs/cgroup
for hierarchy in "${hierarchies[@]}"; do
    mkdir "${hierarchy% *}"
    mount -t cgroup -o "${hierarchy#* }" none "${hierarchy% *}"
done

# A kubelet insists on these values, and would set them for the real machine: no namespace covers them. It gets copies.
while read -r setting value; do
    echo "$value" >"${setting##*/}"
    mount --bind "${setting##*/}" "/proc/sys/$setting"
done <<END
kernel/keys/root_maxbytes 25000000
kernel/keys/root_maxkeys 1000000
kernel/panic 10
kernel/panic_on_oops 1
vm/overcommit_memory 1
vm/panic_on_oom 0
END

mount -t tmpfs none /run
for folder in lib log; do mkdir $folder && mount --bind $folder /var/$folder; done
mount --make-rshared /
hostname "machine-$number"

containerd --config containerd.toml >containerd.log 2>&1 &
until [ -S /run/containerd/containerd.sock ]; do sleep 0.1; done
for image in ../images/*.tar*; do zcat -f "$image" | ctr --namespace k8s.io images import - >/dev/null; done
while read -r name alias; do ctr --namespace k8s.io images tag "$name" "$alias" >/dev/null; done <../images/aliases
kube-proxy --kubeconfig ../kubeconfig --cluster-cidr 10.244.0.0/16 --conntrack-max-per-core 0 --oom-score-adj 0 >proxy.log 2>&1 &
exec kubelet --kubeconfig ../kubeconfig --config kubelet.yaml --node-ip "10.0.0.$number"
