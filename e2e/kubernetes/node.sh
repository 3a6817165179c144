#!/bin/bash
# A Kubernetes cluster of one machine, from the programs that everybody runs, with its files in this folder.
# Runs as the first process of namespaces of its own:
#
#   unshare --net --uts --ipc --mount --pid --fork --kill-child --mount-proc node.sh KZFAST PAUSE
#
# and is then a shell that reads its commands from the pipe "input".
set -e
exec 3<>input </dev/null
here=$PWD node=10.99.0.1
export KUBECONFIG=$here/kubeconfig HOME=$here

# until COMMAND... tries once in a while, for at least five minutes.
until_done() {
  for _ in {1..600}; do "$@" &>/dev/null && return; sleep 0.5; done
  echo "the node has not started: $* fails"
  tail -n 5 {etcd,apiserver,containerd,kubelet}.log
  exit 1
}

# shellcheck source=/dev/null
source "$(dirname "$0")/isolate.sh"
printf "127.0.0.1 localhost\n" >hosts
mount --bind hosts /etc/hosts
ip link set lo up
ip link add node0 type bridge
ip address add $node/24 dev node0
ip link set node0 up
ip route add default via 10.99.0.2 dev node0 # leads nowhere; services need a route to be looked up at all
echo 1 >/proc/sys/net/ipv4/ip_forward

etcd --data-dir etcd --unsafe-no-fsync &>etcd.log &
openssl genrsa -out accounts.key 2048 2>/dev/null
echo 'secret,admin,1,system:masters' >tokens
kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=$node --cert-dir=certificates --token-auth-file=tokens \
  --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key --service-account-issuer=https://kubernetes.default.svc \
  --service-cluster-ip-range=10.96.0.0/16 --kubelet-preferred-address-types=InternalIP &>apiserver.log &
cat >kubeconfig <<END
apiVersion: v1
kind: Config
clusters: [{name: node, cluster: {server: "https://127.0.0.1:6443", insecure-skip-tls-verify: true}}]
users: [{name: admin, user: {token: secret}}]
contexts: [{name: node, context: {cluster: node, user: admin}}]
current-context: node
END

mkdir -p network
cat >network/pods.conflist <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods0", "isGateway": true, "hairpinMode": true,
  "ipam": {"type": "host-local", "dataDir": "$here/addresses", "ranges": [[{"subnet": "10.244.0.0/24"}]], "routes": [{"dst": "0.0.0.0/0"}]}}]}
END
cat >containerd.toml <<END
version = 2
root = "$here/containerd"
state = "$here/run"
[grpc]
  address = "$here/containerd.sock"
[plugins."io.containerd.internal.v1.opt"]
  path = "$here/opt"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "pause:1"
  disable_apparmor = true
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "${CNI:-/usr/lib/cni}"
    conf_dir = "$here/network"
END
containerd --config containerd.toml &>containerd.log &

# image NAME PROGRAM makes an image of one program, as "docker save" does.
image() {
  rm -rf image && mkdir -p image/layer/opt/kzfast
  cp "$2" "image/layer/opt/kzfast/$(basename "$2")"
  tar --owner=0 --group=0 -cf image/layer.tar -C image/layer .
  cat >image/config.json <<END
{"architecture": "$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')", "os": "linux",
 "config": {"User": "65532:65532", "Env": ["PATH=/opt/kzfast", "XDG_RUNTIME_DIR=/run"], "Entrypoint": ["/opt/kzfast/$(basename "$2")"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum image/layer.tar | cut -d' ' -f1)"]}}
END
  echo "[{\"Config\": \"config.json\", \"RepoTags\": [\"$1\"], \"Layers\": [\"layer.tar\"]}]" >image/manifest.json
  tar -cf image.tar -C image manifest.json config.json layer.tar
  ctr --address "$here/containerd.sock" --namespace k8s.io images import image.tar
}
until_done ctr --address "$here/containerd.sock" version
image docker.io/library/pause:1 "$2"
image docker.io/library/chat:1 "$1"
# The names in docs/kubernetes.md. The chart's default name is missing, so a step that drops image.repository fails.
ctr --address "$here/containerd.sock" --namespace k8s.io images tag docker.io/library/chat:1 \
  registry.example.com/kzfast:{"$("$1" version | cut -d ' ' -f 2)",NEXT}

until_done kubectl get --raw /readyz
kube-controller-manager --kubeconfig kubeconfig --service-account-private-key-file=accounts.key --leader-elect=false --cert-dir=certificates \
  --flex-volume-plugin-dir="$here/plugins" --node-monitor-grace-period=10m &>controllers.log &
kube-scheduler --kubeconfig kubeconfig --leader-elect=false --cert-dir=certificates &>scheduler.log &
kube-proxy --kubeconfig kubeconfig --hostname-override=node --proxy-mode=iptables --cluster-cidr=10.244.0.0/16 \
  --conntrack-max-per-core=0 --conntrack-min=0 --conntrack-tcp-timeout-established=0s --conntrack-tcp-timeout-close-wait=0s &>proxy.log &
cat >Corefile <<END
. {
  bind $node
  kubernetes cluster.local {
    kubeconfig $here/kubeconfig node
    ttl 1
  }
}
END
coredns -conf Corefile &>dns.log &
cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
containerRuntimeEndpoint: unix://$here/containerd.sock
cgroupDriver: cgroupfs
cgroupsPerQOS: false
enforceNodeAllocatable: []
protectKernelDefaults: true
volumePluginDir: $here/plugins
podLogsDir: $here/pods
failSwapOn: false
clusterDNS: [$node]
clusterDomain: cluster.local
resolvConf: ""
evictionHard: {memory.available: 1Mi, nodefs.available: 0%, imagefs.available: 0%}
imageGCHighThresholdPercent: 100
syncFrequency: 5s
END
kubelet --config kubelet.yaml --kubeconfig kubeconfig --root-dir="$here/kubelet" --cert-dir=certificates --hostname-override=node --node-ip=$node &>kubelet.log &
until_done kubectl wait --for=condition=Ready node/node
until_done kubectl get serviceaccount default
exec bash -e /dev/fd/3
