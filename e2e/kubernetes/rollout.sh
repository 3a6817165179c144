#!/bin/bash
# Rolls out a new image for the release "web" under three kinds of clients, and writes what they notice to files in the
# current directory. It runs in the shell of node.sh.
set -eu

request() { curl --silent --noproxy '*' --max-time 20 --output /dev/null --write-out '%{http_code}\n' http://web.example.com/page || true; }

curl --version >/dev/null
echo "$(kubectl get service web-kzfast -o 'jsonpath={.spec.clusterIP}') web.example.com" >>/etc/hosts
for _ in {1..100}; do
  [ "$(request)" = 302 ] && kubectl exec web-kzfast-1 -- kzfast members | grep -q 'Members: 2' && break
  sleep 0.5
done

kzfast client --quiet --count 100000 --rate 10 ws://web.example.com/ &>web-client.log &
client=$!
for _ in {1..3000}; do request; sleep 0.1; done >requests.log &
requests=$!
trap 'kill "$client" "$requests"' EXIT
until grep -q open web-client.log; do sleep 0.2; done

# A plain WebSocket at the pod that is replaced first.
exec 5<>"/dev/tcp/$(kubectl get pod web-kzfast-1 -o 'jsonpath={.status.podIP}')/8080"
printf '%s\r\n' 'GET / HTTP/1.1' 'Host: web.example.com' 'Upgrade: websocket' 'Connection: Upgrade' \
  'Sec-WebSocket-Version: 13' 'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==' '' >&5
while read -r line <&5 && [ "$line" != $'\r' ]; do :; done

SECONDS=0
helm upgrade web deploy/helm/kzfast --reuse-values --set image.tag=NEXT
od -An -tx1 -N4 <&5 >call.end
echo "$SECONDS" >call.seconds
exec 5>&-
kubectl rollout status statefulset/web-kzfast
kubectl get events --field-selector reason=FailedPreStopHook >hooks.log
