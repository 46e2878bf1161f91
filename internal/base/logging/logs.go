package logging

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// levelTrace and levelFatal are log4j levels that slog does not have.
const (
	levelTrace = slog.Level(-8)
	levelFatal = slog.Level(12)
)

var levelNames = []struct {
	name  string
	level slog.Level
}{
	{"TRACE", levelTrace}, {"DEBUG", slog.LevelDebug}, {"INFO", slog.LevelInfo},
	{"WARN", slog.LevelWarn}, {"ERROR", slog.LevelError}, {"FATAL", levelFatal},
}

// ParseLevel parses the name of a log4j level, in upper or lower case.
func ParseLevel(name string) (slog.Level, error) {
	for _, l := range levelNames {
		if strings.EqualFold(l.name, name) {
			return l.level, nil
		}
	}
	return 0, fmt.Errorf("log level %q: must be one of TRACE, DEBUG, INFO, WARN, ERROR, FATAL", name)
}

func levelName(level slog.Level) string {
	name := levelNames[0].name
	for _, l := range levelNames {
		if level >= l.level {
			name = l.name
		}
	}
	return name
}

// Logs writes the log of a process, one line for each message:
//
//	[2026-03-01 12:00:00,000] INFO [broker] message key=value
//
// Each component has its own logger, whose level can be changed at run time; see [Logs.Part].
type Logs struct {
	mu   sync.Mutex // mu serializes the writes to out.
	out  io.Writer
	json bool

	root   *atomic.Int64
	partMu sync.Mutex
	parts  map[string]*partLevel
}

// partLevel is the log level of one component. Unless own is set, the component uses the root
// level.
type partLevel struct {
	own   atomic.Bool
	level atomic.Int64
}

// New returns Logs that write the messages of the given level and above to out.
func New(out io.Writer, level slog.Level) *Logs {
	l := &Logs{out: out, root: &atomic.Int64{}, parts: map[string]*partLevel{}}
	l.root.Store(int64(level))
	return l
}

// NewJSON is like New, but writes each message as a JSON object on one line.
func NewJSON(out io.Writer, level slog.Level) *Logs {
	l := New(out, level)
	l.json = true
	return l
}

// write writes one complete line, without interleaving it with other lines.
func (l *Logs) write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.out.Write(line)
}

// Discard returns Logs that write nothing.
func Discard() *Logs { return New(io.Discard, levelFatal) }

// Denials returns Kafka's logger for requests that were denied.
func (l *Logs) Denials() *slog.Logger { return l.Part("kafka.authorizer.logger") }

// Keep makes l retain its most recent lines in memory from now on. It returns a function that reads
// them.
func (l *Logs) Keep() func() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	kept := &lastLines{}
	l.out = io.MultiWriter(kept, l.out)
	return func() []byte {
		l.mu.Lock()
		defer l.mu.Unlock()
		return bytes.Clone(kept.text)
	}
}

// lastLines keeps the end of the log in memory. When it exceeds 1 MB, it drops the older half.
type lastLines struct{ text []byte }

func (k *lastLines) Write(line []byte) (int, error) {
	k.text = append(k.text, line...)
	if len(k.text) > 1<<20 {
		_, k.text, _ = bytes.Cut(k.text[len(k.text)-1<<19:], []byte("\n"))
	}
	return len(line), nil
}

// Part returns the logger of the named component.
func (l *Logs) Part(name string) *slog.Logger {
	l.partMu.Lock()
	defer l.partMu.Unlock()
	p := l.parts[name]
	if p == nil {
		p = &partLevel{}
		l.parts[name] = p
	}
	if l.json {
		return slog.New(newJSONHandler(l, name, p))
	}
	return slog.New(&handler{logs: l, part: name, level: p})
}

// Levels returns the current log level of each component, and of the root logger.
func (l *Logs) Levels() map[string]string {
	l.partMu.Lock()
	defer l.partMu.Unlock()
	levels := map[string]string{"root": levelName(slog.Level(l.root.Load()))}
	for name, p := range l.parts {
		levels[name] = levelName(p.get(l))
	}
	return levels
}

// Set changes the log level of a component, or of the logger "root". An empty level makes the
// component inherit the root level again. Set returns false if the component or the level is
// unknown.
func (l *Logs) Set(part, level string) bool {
	var parsed slog.Level
	if level != "" {
		var err error
		if parsed, err = ParseLevel(level); err != nil {
			return false
		}
	}
	l.partMu.Lock()
	defer l.partMu.Unlock()
	if part == "root" {
		if level == "" {
			return false
		}
		l.root.Store(int64(parsed))
		return true
	}
	p := l.parts[part]
	if p == nil {
		return false
	}
	p.level.Store(int64(parsed))
	p.own.Store(level != "")
	return true
}

// Parts returns the sorted names of the components that have a logger.
func (l *Logs) Parts() []string {
	l.partMu.Lock()
	defer l.partMu.Unlock()
	return slices.Sorted(maps.Keys(l.parts))
}

func (p *partLevel) get(l *Logs) slog.Level {
	if p.own.Load() {
		return slog.Level(p.level.Load())
	}
	return slog.Level(l.root.Load())
}
