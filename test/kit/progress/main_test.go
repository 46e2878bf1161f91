package main

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"gregor/test/kit"
)

func TestReportShowsEachEndedPackageAndOnlyTheOutputOfFailures(t *testing.T) {
	const events = `{"Action":"output","Package":"slow","Test":"TestGood","Output":"noise\n"}
{"Action":"pass","Package":"slow","Test":"TestGood"}
{"Action":"output","Package":"slow","Test":"TestBad","Output":"got 1, want 2\n"}
{"Action":"fail","Package":"slow","Test":"TestBad"}
{"Action":"pass","Package":"fast","Elapsed":0.5}
{"Action":"build-output","Output":"undefined: x\n"}
not an event
{"Action":"output","Package":"slow","Test":"TestHangs","Output":"panic: timed out\n"}
{"Action":"fail","Package":"slow"}
`
	const want = "ok  \tfast\t0.5s\nundefined: x\nnot an event\ngot 1, want 2\npanic: timed out\n"
	var got strings.Builder
	_, err := io.Copy(newReport(&got), iotest.OneByteReader(strings.NewReader(events)))
	kit.Must(t, err)
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", got.String(), want)
	}
}

func TestARunWithoutAPassedTestFails(t *testing.T) {
	r := newReport(io.Discard)
	r.add(event{Action: "skip", Package: "p", Test: "TestNeedsRoot"})
	r.add(event{Action: "pass", Package: "p"})
	if r.verdict(nil) == nil {
		t.Error("got no error for a run whose only test was skipped")
	}
	r.add(event{Action: "pass", Package: "q", Test: "TestGood"})
	kit.Must(t, r.verdict(nil))
}
