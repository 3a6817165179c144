apiVersion: v2
name: kzfast
description: A cluster of WebSocket gateways behind one address that is always available
type: application
version: 1.10.0
appVersion: "1.10.0"
kubeVersion: ">=1.27.0-0"
home: https://github.com/kzfast/kzfast
sources:
  - https://github.com/kzfast/kzfast
keywords: [websocket, gateway, proxy, cluster]
