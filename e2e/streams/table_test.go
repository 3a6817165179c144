//go:build linux

package streams

import (
	"time"
)

var stories = []story{
	// Ends that a proxy easily gets wrong.
	{program: logger, traffic: chatty, event: serverRestarted, inGate: true},
	{program: psqlExport, traffic: chatty, event: clientKilled},
	{program: curlDownload, traffic: senderPaced, event: sigterm, inGate: true},
	{program: curlDownload, traffic: senderPaced, event: drainDeadline, inGate: true},
	{program: scpUpload, traffic: senderPaced, event: sigterm},
	{program: psqlImport, traffic: senderPaced, event: sigterm, inGate: true},
	{program: psqlSleep, traffic: waiting, event: sigterm, exception: slowStream, inGate: true},
	{program: curlToWebsocketd, traffic: waiting, event: ordinaryEnd, connect: webSocket, mustComplete: true, inGate: true},
	{program: ncToWebsocketd, traffic: receiverPaced, event: ordinaryEnd, connect: webSocket, mustComplete: true},
	{program: fiveMessages(8 * time.Second), traffic: waiting, event: sigterm, accept: webSocket},
	{program: fiveMessages(33 * time.Second), traffic: waiting, event: ordinaryEnd, accept: webSocket},
	{program: mysqlQueries, traffic: chatty, event: sigterm, inGate: true},
	{program: psqlKilled, traffic: waiting, event: sigterm},
	{program: gitPush, traffic: waiting, event: sigterm},

	// Ordinary ends.
	{program: curlDownload, traffic: receiverPaced, event: ordinaryEnd},
	{program: curlDownload, traffic: receiverPaced, event: ordinaryEnd, accept: tlsSocket, connect: unixSocket},
	{program: curlRefused, traffic: senderPaced, event: ordinaryEnd, mustComplete: true, inGate: true},
	{program: curlRefused, traffic: receiverPaced, event: ordinaryEnd, mustComplete: true},
	{program: curlRefused, traffic: receiverPaced, event: ordinaryEnd, accept: tlsSocket, mustComplete: true},
	{program: ncHalfClose, traffic: senderPaced, event: ordinaryEnd, inGate: true},
	{program: ncHalfClose, traffic: receiverPaced, event: ordinaryEnd, connect: unixSocket},
	{program: ncFileCopy, traffic: senderPaced, event: ordinaryEnd, mustComplete: true, inGate: true},
	{program: ncFileCopy, traffic: receiverPaced, event: ordinaryEnd, accept: tlsSocket, mustComplete: true},
	{program: ncUpload, traffic: receiverPaced, event: ordinaryEnd},
	{program: sshEcho, traffic: chatty, event: ordinaryEnd},
	{program: redisPush, traffic: chatty, event: ordinaryEnd},

	// A peer dies.
	{program: curlDownload, traffic: senderPaced, event: serverKilled, inGate: true},
	{program: curlDownload, traffic: receiverPaced, event: serverKilled, accept: tlsSocket},
	{program: logger, traffic: chatty, event: serverRestarted, connect: unixSocket},
	{program: psqlImport, traffic: senderPaced, event: clientKilled},
	{program: redisPop, traffic: waiting, event: serverKilled},
	{program: mqttReturn, traffic: waiting, event: serverRestarted, mustComplete: true},

	// Shutdowns.
	{program: curlDownload, traffic: receiverPaced, event: sigterm},
	{program: curlDownload, traffic: senderPaced, event: sigterm, accept: tlsSocket, connect: unixSocket},
	{program: curlDownload, traffic: chatty, event: sigterm, exception: slowStream},
	{program: curlDownload, traffic: waiting, event: sigterm, exception: slowStream},
	{program: curlDownload, traffic: idle, event: sigterm, exception: slowReply},
	{program: lineFilter, traffic: chatty, event: sigterm, exception: slowStream},
	{program: ncSlowJob, traffic: waiting, event: sigterm, exception: halfClosedClient},
	{program: curlDownload, traffic: senderPaced, event: sigtermDeadline, accept: tlsSocket},
	{program: curlDownload, traffic: receiverPaced, event: sigtermDeadline},
	{program: ncUpload, traffic: receiverPaced, event: sigterm},
	{program: ncUpload, traffic: senderPaced, event: sigtermDeadline},
	{program: psqlImport, traffic: chatty, event: sigterm, exception: slowStream},
	{program: psqlPool, traffic: idle, event: sigterm, inGate: true},
	{program: mqttSubscriber, traffic: chatty, event: sigterm, inGate: true},
	{program: ncUpload, traffic: idle, event: sigterm, exception: slowStream, inGate: true},
	{program: quietLogger, traffic: idle, event: sigterm, mustComplete: true},
	{program: quietSubscriber, traffic: idle, event: sigterm, mustComplete: true},
	{program: quietFeed, traffic: idle, event: sigterm, mustComplete: true},
	{program: snapshotFeed, traffic: idle, event: sigterm, mustComplete: true},
	{program: quietRedis, traffic: idle, event: sigterm, mustComplete: true},
	{program: quietMQTT, traffic: idle, event: sigterm, mustComplete: true},

	// Drains.
	{program: ncUpload, traffic: idle, event: drain, exception: slowStream},
	{program: sshEcho, traffic: senderPaced, event: drain},
	{program: ncUpload, traffic: chatty, event: drain, exception: slowStream},
	{program: psqlImport, traffic: senderPaced, event: drainDeadline},

	// Reloads and upgrades.
	{program: redisPush, traffic: chatty, event: reload},
	{program: psqlImport, traffic: senderPaced, event: reload},
	{program: sshEcho, traffic: idle, event: upgrade},
	{program: ncFileCopy, traffic: receiverPaced, event: upgrade, mustComplete: true},
	{program: curlDownload, traffic: receiverPaced, event: upgrade, accept: tlsSocket},
	{program: sshEcho, traffic: senderPaced, event: upgradeOfLatest, inGate: true},
	{program: redisPop, traffic: waiting, event: upgradeOfLatest},
}
