package conf

var (
	requestBufferRow = row("kz:request.buffer", Size, "0", "Largest request body to [buffer](request-buffering.md) before a backend is chosen, such as `10M`. Larger bodies are streamed. 0 or `off` streams all").withKeywords("off").
				reading(bufferSize).on(scope{name: "backends other than gRPC", includes: func(s *Service) bool { return !s.IsGRPC() }})

	requestBufferTotalRow = row("kz:request.buffer.total", Size, "64M", "Memory for all [buffered request bodies](request-buffering.md) of the member. Beyond it, bodies are streamed").zeroIsDefault()
)

var bufferSize = &syntax{
	forms: "write the size of the largest body to buffer, such as 10M, or off",
	parse: func(text string) (any, bool) {
		if text == "off" {
			return int64(0), true
		}
		return parseSize(text)
	},
}
