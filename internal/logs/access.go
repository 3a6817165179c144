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

// unwritten returns pending, the queue's count of lines, minus the lines of the current batch that are already written.
func (a *accessFile) unwritten(pending int) int { return max(pending-int(a.out.progress.Load()), 0) }

// finishAccess flushes and closes the queue of a, and logs how many lines could not be written in time.
func (l *Log) finishAccess(a *accessFile) {
	a.queue.Close(FlushTime)
	if n := a.unwritten(a.queue.pendingLines()); n > 0 {
		l.logger.Warn(droppedText(n), "file", a.out.path, "reason", "they were still waiting when the access log was closed")
	}
	a.out.cancel()
}

// Access opens an access log, which has a line of text or JSON for each HTTP request and each ended session. target is
// a path, or "stdout" to share the output of the main log. Access does not wait for the reader of a named pipe.
func (l *Log) Access(target string, json bool) (*AccessLog, error) {
	if target == stdout {
		return NewAccessLog(batched{l.queue}, json), nil
	}
	if a := l.findAccess(target, json); a != nil { // opened before a reload; its file may have been moved since
		return NewAccessLog(batched{a.queue}, json), a.out.start()
	}
	out := newAccessOutput(target, nil, l.logger, l.missing)
	if err := out.start(); err != nil {
		out.close()
		return nil, err
	}
	return l.addAccess(out, json), nil
}

// ResumeAccess is like [Log.Access] for a process whose clients are waiting, as after a binary upgrade: it neither
// fails nor blocks. The file is opened in the background, and lines are queued until then. pipe, if not nil, is the
// pipe or device that the previous process had open for this target. The log takes ownership of it and writes there
// instead.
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

// AccessPipes returns the access logs that are pipes or devices, by path. Their readers may exit when they are closed,
// so the next process has to inherit them.
func (l *Log) AccessPipes() map[string]*os.File {
	pipes := make(map[string]*os.File)
	for _, a := range l.accessFiles() {
		if file, isStream := a.out.current(); file != nil && isStream {
			pipes[a.out.path] = file
		}
	}
	return pipes
}

// CloseAccessExcept closes all access logs except the one that [Log.Access] opened with these arguments. It is called
// after a reload.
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
			a.queue.Close(flushTime) // waits until the lines blocked by a failing output are counted as dropped
			l.queue.totalDropped.Add(a.queue.totalDropped.Load())
		}
	}
}

// Reopen reopens the access logs' paths, after the old files have been moved away. A log whose new file cannot be
// opened keeps the old one, and retries. Reopen waits at most [missing.AwaitTimeout] for each file.
func (l *Log) Reopen() (err error) {
	for _, a := range l.accessFiles() {
		select {
		case failure := <-a.out.reopenInBackground():
			err = errors.Join(err, failure)
		case <-time.After(missing.AwaitTimeout):
		}
	}
	return err
}

// accessNotice returns the function that formats the line that reports dropped lines.
func accessNotice(json bool) func(dropped int) []byte {
	return func(dropped int) []byte {
		var line bytes.Buffer
		NewAccessLog(&line, json).Begin(time.Now(), droppedText(dropped)).End()
		return line.Bytes()
	}
}
