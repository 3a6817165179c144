package logs

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"gopkg.in/natefinch/lumberjack.v2"
)

// How large a file of the access log grows, and how many old ones are kept.
const (
	accessMegabytes = 100
	accessFiles     = 10
)

// How an access log is opened.
const (
	accessFlags = os.O_WRONLY | os.O_APPEND | os.O_CREATE
	accessMode  = 0o640
)

// stdout is the target of an access log that shares the output of the log.
const stdout = "stdout"

// An accessFile is one that the log rotates, or that others do: see [Log.Reopen]. A device or a pipe stays open.
type accessFile struct {
	path  string
	json  bool
	queue *queue
	file  io.WriteCloser
}

// output returns what a writes to now, or nil if that is not open yet.
func (a *accessFile) output() io.WriteCloser {
	if late, ok := a.file.(*lateFile); ok {
		return late.current()
	}
	return a.file
}

func (a *accessFile) isRotated() bool {
	_, ok := a.output().(rotatingFile)
	return ok
}

// A rotatingFile is renamed and replaced when it reaches its size.
type rotatingFile struct{ *lumberjack.Logger }

// Write tries twice. A rotation fails at its last step where chown is forbidden, as under the systemd unit,
// but it has created the new file by then.
func (f rotatingFile) Write(p []byte) (int, error) {
	n, err := f.Logger.Write(p)
	if err != nil && n == 0 {
		return f.Logger.Write(p)
	}
	return n, err
}

// Access opens an access log, which has a line for each HTTP request and for each
// conversation that ended, as text or JSON: at a path, or on "stdout" with the log itself.
func (l *Log) Access(target string, json bool) (*AccessLog, error) {
	if target == stdout {
		return NewAccessLog(batched{l.queue}, json), nil
	}
	a := l.findAccess(target, json) // that of the generation before
	if a != nil && !a.isRotated() { // a pipe may have no reader for the moment
		return NewAccessLog(batched{a.queue}, json), CheckAccess(target)
	}
	f, err := os.OpenFile(target, accessFlags, accessMode)
	if err != nil {
		return nil, fmt.Errorf("access log: %w", err)
	}
	if a != nil { // it may have been moved away
		f.Close()
		return NewAccessLog(batched{a.queue}, json), l.Reopen()
	}
	return l.addAccess(target, json, outputOf(f)), nil
}

// outputOf returns what writes to f, which has just been opened, and takes f over.
func outputOf(f *os.File) io.WriteCloser {
	if info, err := f.Stat(); err == nil && !info.Mode().IsRegular() {
		return f
	}
	f.Close()
	return rotatingFile{&lumberjack.Logger{Filename: f.Name(), MaxSize: accessMegabytes, MaxBackups: accessFiles}}
}

func (l *Log) addAccess(path string, json bool, file io.WriteCloser) *AccessLog {
	a := &accessFile{path: path, json: json, file: file, queue: newQueue(file, accessNotice(json))}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.files = append(l.files, a)
	return NewAccessLog(batched{a.queue}, json)
}

func (l *Log) findAccess(path string, json bool) *accessFile {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.files {
		if a.path == path && a.json == json {
			return a
		}
	}
	return nil
}

// CloseAccessExcept closes the access logs that a reload has left unused: all but that of these arguments of [Log.Access].
func (l *Log) CloseAccessExcept(target string, json bool) {
	used := l.findAccess(target, json)
	l.mu.Lock()
	all := l.files
	l.files = slices.DeleteFunc(slices.Clone(all), func(a *accessFile) bool { return a != used })
	l.mu.Unlock()
	for _, a := range all {
		if a != used {
			a.queue.Close(FlushTime)
			l.queue.gone.Add(a.queue.gone.Load())
			a.file.Close()
		}
	}
}

// Reopen has the next lines go to new files, when somebody has moved the old ones away.
func (l *Log) Reopen() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.files {
		if rotated, ok := a.output().(rotatingFile); ok {
			if err := rotated.Close(); err != nil {
				return err
			}
		}
	}
	return nil
}

// accessNotice makes the line that tells of lost ones.
func accessNotice(json bool) func(dropped int) []byte {
	return func(dropped int) []byte {
		var line bytes.Buffer
		NewAccessLog(&line, json).Begin(time.Now(), droppedText(dropped)).End()
		return line.Bytes()
	}
}
