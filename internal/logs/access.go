package logs

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/util/missing"
)

// stdout is the target of an access log that shares the output of the log.
const stdout = "stdout"

// An accessFile is an access log with a path and a queue of its own.
type accessFile struct {
	json  bool
	queue *queue
	out   *accessOutput
}

// unwritten corrects the queue's count of pending lines by those that the output has already taken.
func (a *accessFile) unwritten(pending int) int { return max(pending-int(a.out.progress.Load()), 0) }

// finishAccess writes the last lines of a, and reports those that its output has not taken in time.
func (l *Log) finishAccess(a *accessFile) {
	a.queue.Close(FlushTime)
	if n := a.unwritten(a.queue.pendingLines()); n > 0 {
		l.logger.Warn(droppedText(n), "file", a.out.path, "reason", "they were still waiting when the access log was closed")
	}
	a.out.cancel()
}

// Access opens an access log, which has a line for each HTTP request and for each
// conversation that ended, as text or JSON: at a path, or on "stdout" with the log itself.
// It does not wait for the reader of a named pipe.
func (l *Log) Access(target string, json bool) (*AccessLog, error) {
	if target == stdout {
		return NewAccessLog(batched{l.queue}, json), nil
	}
	if a := l.findAccess(target, json); a != nil { // that of the generation before, whose file may have been moved away
		return NewAccessLog(batched{a.queue}, json), a.out.start()
	}
	out := newAccessOutput(target, nil, l.logger, l.missing)
	if err := out.start(); err != nil {
		out.close()
		return nil, err
	}
	return l.addAccess(out, json), nil
}

// ResumeAccess is [Log.Access] for a process whose clients are waiting: it neither fails nor blocks. The file is opened
// in the background, and lines wait in the queue until then. If the previous process has left a pipe or a device for
// this target, they go there instead. pipe may be nil, and belongs to the log.
func (l *Log) ResumeAccess(target string, json bool, pipe *os.File) *AccessLog {
	if target == stdout {
		return NewAccessLog(batched{l.queue}, json)
	}
	out := newAccessOutput(target, pipe, l.logger, l.missing)
	out.reopenInBackground()
	return l.addAccess(out, json)
}

func (l *Log) addAccess(out *accessOutput, json bool) *AccessLog {
	a := &accessFile{json: json, out: out, queue: newQueue(out, accessNotice(json))}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.files = append(l.files, a)
	return NewAccessLog(batched{a.queue}, json)
}

func (l *Log) accessFiles() []*accessFile {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.files)
}

func (l *Log) findAccess(path string, json bool) *accessFile {
	for _, a := range l.accessFiles() {
		if a.out.path == path && a.json == json {
			return a
		}
	}
	return nil
}

// AccessPipes returns the access logs that are pipes or devices, by path. Their readers may exit when they are closed, so
// the next process has to inherit them.
func (l *Log) AccessPipes() map[string]*os.File {
	pipes := make(map[string]*os.File)
	for _, a := range l.accessFiles() {
		if file, isStream := a.out.current(); file != nil && isStream {
			pipes[a.out.path] = file
		}
	}
	return pipes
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
			l.finishAccess(a)
			a.out.close()
			a.queue.Close(flushTime) // it now counts the lines that a failing output has held up
			l.queue.gone.Add(a.queue.gone.Load())
		}
	}
}

// Reopen has the next lines go to new files, when somebody has moved the old ones away. A log whose new file cannot be
// opened keeps the old one, and retries. Reopen waits for each file for [missing.Patience] at most.
func (l *Log) Reopen() (err error) {
	for _, a := range l.accessFiles() {
		select {
		case failure := <-a.out.reopenInBackground():
			err = errors.Join(err, failure)
		case <-time.After(missing.Patience):
		}
	}
	return err
}

// accessNotice makes the line that tells of lost ones.
func accessNotice(json bool) func(dropped int) []byte {
	return func(dropped int) []byte {
		var line bytes.Buffer
		NewAccessLog(&line, json).Begin(time.Now(), droppedText(dropped)).End()
		return line.Bytes()
	}
}
