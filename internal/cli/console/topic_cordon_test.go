package console

import (
	"fmt"
	"strings"
	"testing"

	"gregor"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"
)

func TestProducerAndLogNameTheCordonThatPreventsATopic(t *testing.T) {
	const want = "All log directories of broker 1 are cordoned"
	var log kit.Buffer
	b, err := gregor.Start(t.Context(), gregor.Config{Log: &log, Properties: map[string]string{"cordoned.log.dirs": "*"}})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	tries := 0
	kit.Eventually(t, func() error { // the controller learns of the cordon from a heartbeat
		tries++
		code, _, errs := tooltest.Run(t, ProducerCommand(), "a\n", "--bootstrap-server", b.Addr(), "--topic", fmt.Sprint("t", tries))
		if code != 1 || !strings.Contains(errs, want) {
			return fmt.Errorf("got exit code %d and %q, want 1 and %q", code, errs, want)
		}
		return nil
	})
	kit.AwaitText(t, log.String, want)
}
