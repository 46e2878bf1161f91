package share

import (
	"testing"
	"time"
)

// withLateMetadata runs a test on a broker that takes share.auto.offset.reset for latest, and waits for the controller.
func withLateMetadata(t *testing.T, test func(f *fixture)) {
	withBroker(t, func(f *fixture) {
		f.set(func(s *Settings) { s.Earliest = false })
		f.metadataIsCurrent = make(chan struct{})
		test(f)
	})
}

func TestSettingThatArrivesLateDecidesTheStart(t *testing.T) {
	withLateMetadata(t, func(f *fixture) {
		f.produce(t0, 2)
		poll := f.join("a").poll()
		poll.wantWaiting("while the metadata is behind")
		f.set(func(s *Settings) { s.Earliest = true })
		close(f.metadataIsCurrent)
		wantEqual(f, "the fetch", poll.now("with the current metadata"), "0-1#1")
	})
}

func TestGroupStartsWithoutAControllerAndMissesNothingWhileItWaits(t *testing.T) {
	withLateMetadata(t, func(f *fixture) {
		f.produce(t0, 2)
		poll := f.join("a").poll()
		poll.wantWaiting("at the end of the log")
		f.produce(t0, 2)
		poll.wantWaiting("while the controller may answer")
		time.Sleep(settingsPatience)
		wantEqual(f, "the fetch", poll.now("without a controller"), "2-3#1")
	})
}

func TestStartThatSkipsNothingDoesNotWaitForTheController(t *testing.T) {
	withLateMetadata(t, func(f *fixture) {
		poll := f.join("a").poll()
		poll.wantWaiting("while the log is empty")
		f.produce(t0, 2)
		wantEqual(f, "the fetch", poll.now("after the first records"), "0-1#1")
	})
}
