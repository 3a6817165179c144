# shellcheck shell=bash
# Keeps a node from changing its host. node.sh sources it inside its own namespaces, before it starts anything.

[ $$ = 1 ] || { echo "this must be the first process of new namespaces: see node.sh" && exit 1; }

# Kernel settings are read-only, except those of the node's own network.
mount --bind /proc/sys/net /proc/sys/net
for folder in /proc/sys /sys/module /sys/kernel; do
  mount --rbind $folder $folder
  mount -o remount,bind,ro $folder
done

# The programs write to fixed paths in these folders.
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/log
mkdir /run/{upper,work,sysctl}
mount -t overlay overlay -o lowerdir=/var/lib,upperdir=/run/upper,workdir=/run/work /var/lib

# The kubelet insists on these values, so it reads them from plain files.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  name=${setting%=*}
  echo "${setting#*=}" >"/run/sysctl/${name##*/}"
  mount --bind "/run/sysctl/${name##*/}" "/proc/sys/$name"
done
