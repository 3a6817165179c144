//go:build linux

package kernel_test

import (
	"math"
	"time"

	"golang.org/x/sys/unix"
)

func bufferBehaviors() []behavior {
	return []behavior{
		{"full buffers refuse a write until the peer reads", func(p *probe) {
			client, server := p.connection()
			sent := p.fill(client)
			p.eventually("each byte to be in one queue", func() bool {
				return p.ioctl(client, unix.SIOCOUTQ)+p.ioctl(server, unix.SIOCINQ) == sent
			})
			received, err := p.drain(server, sent)
			p.must(err)
			p.equal("bytes", received, sent)
			p.await(client, out)
			p.eventually("an empty queue", func() bool { return p.ioctl(client, unix.SIOCOUTQ) == 0 })
		}},
		{"a tiny read does not open the window", func(p *probe) {
			client, server := p.connection()
			p.fill(client)
			p.equal("read", p.receive(server, 1, 0), "\x00")
			pause()
			i := p.info(client)
			p.equal("the window is less than a segment", i.Snd_wnd < i.Snd_mss, true)
		}},
		{"a FIN waits behind unsent data, and counts as a byte", func(p *probe) {
			client, server := p.connection()
			sent := p.fill(client)
			p.shutdown(client)
			p.eventually("the FIN to be counted", func() bool {
				rest := sent + 1 - p.ioctl(server, unix.SIOCINQ)
				return p.ioctl(client, unix.SIOCOUTQ) == rest && p.ioctl(client, unix.SIOCOUTQNSD) == rest && int(p.info(client).Notsent_bytes) == rest
			})
			p.equal("state", p.state(client), unix.BPF_TCP_FIN_WAIT1)
			p.equal("events", p.poll(client), out)
			p.equal("the peer's events", p.poll(server), in|out)
			received, err := p.drain(server, math.MaxInt)
			p.must(err)
			p.equal("bytes", received, sent)
			p.awaitState(client, unix.BPF_TCP_FIN_WAIT2)
			p.equal("SIOCOUTQ", p.ioctl(client, unix.SIOCOUTQ), 0)
		}},
		{"lost bytes stay counted after a reset", func(p *probe) {
			client, server := p.connection()
			p.fill(client)
			p.reset(server, client)
			unsent := p.ioctl(client, unix.SIOCOUTQNSD)
			p.equal("SIOCOUTQNSD is positive", unsent > 0, true)
			p.equal("SIOCOUTQ is no less", p.ioctl(client, unix.SIOCOUTQ) >= unsent, true)
			i := p.info(client)
			p.equal("state", int(i.State), unix.BPF_TCP_CLOSE)
			p.equal("tcpi_notsent_bytes", int(i.Notsent_bytes), unsent)
			p.equal("tcpi_unacked", int(i.Unacked), 0)
		}},
		{"TCP_NOTSENT_LOWAT bounds the unsent bytes", func(p *probe) {
			client, server := p.connection()
			p.set(client, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, 1000)
			sent := p.fill(client)
			p.equal("at most one write is beyond the limit", p.ioctl(client, unix.SIOCOUTQNSD) <= 1000+64<<10, true)
			epoll := p.epoll(client, out|edge)
			p.set(client, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, 1<<20)
			p.equal("event of a higher limit", p.next(epoll), out)
			p.must(p.send(client, "x"))
			p.set(client, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, 0)
			p.equal("write with the default limit", p.send(client, "x"), nil)
			received, _ := p.drain(server, sent+2)
			p.equal("bytes", received, sent+2)
		}},
		{"TCP_USER_TIMEOUT ends a connection with a closed window", func(p *probe) {
			const timeout = 300 * time.Millisecond
			client, server := p.connection()
			start := time.Now()
			p.fill(client)
			p.set(client, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(timeout.Milliseconds()))
			p.awaitReset(client)
			p.equal("it has waited", time.Since(start) >= timeout, true)
			p.equal("write", p.send(client, "x"), unix.ETIMEDOUT)
			p.equal("second write", p.send(client, "x"), unix.EPIPE)
			pause()
			p.equal("the peer is not told", p.state(server), unix.BPF_TCP_ESTABLISHED)
			p.must(p.send(server, "x"))
			p.awaitReset(server)
		}},
		{"TCP_USER_TIMEOUT spares an idle connection, whose keepalives are answered", func(p *probe) {
			client, server := p.connection()
			p.set(client, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, 500)
			p.set(client, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, 1)
			p.set(client, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1)
			before := p.info(client).Segs_in
			p.eventually("an answer to a probe", func() bool { return p.info(client).Segs_in > before })
			i := p.info(client)
			p.equal("tcpi_probes", int(i.Probes), 0)
			p.equal("tcpi_data_segs_in", int(i.Data_segs_in), 0)
			p.equal("an acknowledgment is newer than any data", i.Last_ack_recv < i.Last_data_recv, true)
			p.equal("the peer's events", p.poll(server), out)
		}},
		{"a closed window is probed, and nothing is retransmitted", func(p *probe) {
			client, _ := p.connection()
			p.fill(client)
			var i *unix.TCPInfo
			p.eventually("a probe", func() bool { i = p.info(client); return i.Backoff > 0 })
			p.equal("tcpi_retransmits", int(i.Retransmits), 0)
			p.equal("at most one probe is unanswered", i.Probes <= 1, true)
			p.equal("a probe is not data", i.Last_data_sent >= 150, true)
		}},
		{"TCP_INFO counts bytes and segments", func(p *probe) {
			client, server := p.connection()
			p.equal("the SYN is a byte", int(p.info(client).Bytes_acked), 1)
			p.equal("the server's SYN is none", int(p.info(server).Bytes_acked), 0)
			p.deliver(client, server, "hello")
			p.eventually("the acknowledgment", func() bool { return p.info(client).Unacked == 0 })
			time.Sleep(50 * time.Millisecond)
			c, s := p.info(client), p.info(server)
			p.equal("state", int(c.State), unix.BPF_TCP_ESTABLISHED)
			p.equal("tcpi_bytes_acked", int(c.Bytes_acked), 6)
			p.equal("tcpi_bytes_received", int(s.Bytes_received), 5)
			p.equal("data segments arrive at the server only", s.Data_segs_in > 0 && c.Data_segs_in == 0, true)
			p.equal("acknowledgments are segments", c.Segs_in >= 2, true)
			p.equal("there is a round-trip time", c.Rtt > 0 && c.Min_rtt > 0, true)
			p.equal("the window is open", c.Snd_wnd >= c.Snd_mss && c.Snd_mss > 0, true)
			p.equal("the times are in milliseconds", min(c.Last_data_sent, c.Last_ack_recv, s.Last_data_recv) >= 30 && c.Last_data_sent < 30000, true)
		}},
		{"MSG_PEEK leaves the data", func(p *probe) {
			client, server := p.connection()
			p.equal("peek at nothing", p.receive(server, 1, unix.MSG_PEEK), unix.EAGAIN)
			p.deliver(client, server, "ab")
			p.deliver(client, server, "cd")
			p.equal("peek", p.receive(server, 3, unix.MSG_PEEK), "abc")
			p.equal("read", p.read(server), "abcd")
			p.reset(client, server)
			p.equal("peek at a reset", p.receive(server, 1, unix.MSG_PEEK), unix.ECONNRESET)
			p.equal("SO_ERROR", p.takeError(server), nil)
		}},
		{"the kernel doubles a buffer size", func(p *probe) {
			fd := p.socket(unix.SOCK_STREAM)
			for _, option := range []int{unix.SO_RCVBUF, unix.SO_SNDBUF} {
				p.set(fd, unix.SOL_SOCKET, option, 10000)
				p.equal("size", p.get(fd, unix.SOL_SOCKET, option), 20000)
			}
		}},
	}
}
