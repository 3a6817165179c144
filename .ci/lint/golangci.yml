# Rules that find faults in Go, besides vet and staticcheck, which read older files too.
version: "2"
linters:
  default: none
  enable:
    - bodyclose     # an HTTP answer that keeps its connection
    - durationcheck # a duration times a duration
    - errcheck      # an error that nobody looks at
    - errorlint     # a comparison that misses a wrapped error
    - makezero      # append behind the zeros that make has written
    - nilerr        # nil returned in place of an error
    - nilnesserr    # the wrong one of two errors returned
  settings:
    errcheck:
      exclude-functions:
        - (net.Conn).SetDeadline
        - (net.Conn).SetReadDeadline
        - (net.Conn).SetWriteDeadline
        - (net/http.ResponseWriter).Write
        - (*net/http.Server).Shutdown
        - io.WriteString(hash.Hash)
        - io.WriteString(net/http.ResponseWriter)
  exclusions:
    presets: [std-error-handling] # Close, Flush, Print and the like
    rules:
      - path: _test\.go|e2e/harness/
        linters: [bodyclose, errcheck, errorlint]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
