package logging

import (
	"bytes"
	"errors"
	"log/slog"
	"maps"
	"regexp"
	"testing"
)

func TestLinesHaveKafkasFormat(t *testing.T) {
	var b bytes.Buffer
	logs := New(&b, slog.LevelInfo)
	l := logs.Part("broker").With("listener", "PLAINTEXT").WithGroup("peer")
	l.Info("line one\nline two \"x\"", "addr", "127.0.0.1:5", "error", errors.New("two words"), slog.Group("g", "n", 1), "empty", "")
	want := regexp.MustCompile(
		`^\[\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}\] INFO \[broker\] line one\\nline two "x" listener=PLAINTEXT peer.addr=127.0.0.1:5 peer.error="two words" peer.g.n=1 peer.empty=""\n$`)
	if !want.Match(b.Bytes()) {
		t.Errorf("%s", b.Bytes())
	}
}

func TestEachPartHasItsOwnLevel(t *testing.T) {
	var b bytes.Buffer
	logs := New(&b, slog.LevelInfo)
	broker, log := logs.Part("broker"), logs.Part("log")
	written := func(l *slog.Logger) bool {
		b.Reset()
		l.Debug("x")
		return b.Len() > 0
	}
	if written(broker) {
		t.Error("DEBUG was written at INFO")
	}
	if !logs.Set("broker", "debug") || !written(broker) || written(log) {
		t.Error("the level of one part has no effect, or affects other parts")
	}
	if want := map[string]string{"root": "INFO", "broker": "DEBUG", "log": "INFO"}; !maps.Equal(logs.Levels(), want) {
		t.Errorf("levels: %v", logs.Levels())
	}
	if !logs.Set("root", "TRACE") || !written(log) {
		t.Error("the level of root has no effect")
	}
	if !logs.Set("root", "ERROR") || !logs.Set("broker", "") || written(broker) {
		t.Error("the level of the part was not removed")
	}
	for _, bad := range [][2]string{{"root", ""}, {"nobody", "INFO"}, {"broker", "LOUD"}} {
		if logs.Set(bad[0], bad[1]) {
			t.Errorf("Set%q was accepted", bad)
		}
	}
}
