package console

import (
	"strings"
	"testing"

	"gregor"
	"gregor/internal/cli/tooltest"
)

// The topic name new_orders collides with new.orders, and the error must name the existing topic.
// Names that differ only in case get the same error, but testing that needs a case-insensitive file
// system.
func TestProducerNamesTheTopicThatANewOneCollidesWith(t *testing.T) {
	b, err := gregor.Start(t.Context(), gregor.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	tooltest.Run(t, ProducerCommand(), "a\n", "--bootstrap-server", b.Addr(), "--topic", "new.orders")
	code, _, errs := tooltest.Run(t, ProducerCommand(), "a\n", "--bootstrap-server", b.Addr(), "--topic", "new_orders")
	if want := "collides with existing topic: new.orders"; code != 1 || !strings.Contains(errs, want) {
		t.Errorf("got exit code %d and %q, want 1 and %q", code, errs, want)
	}
}
