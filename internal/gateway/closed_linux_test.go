package gateway

func init() { knowsResetPeers = true }
