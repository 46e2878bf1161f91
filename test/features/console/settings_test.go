package console

import (
	"testing"

	"gregor/internal/config"
)

func TestSettingsPagesShowTheWholeMeaning(t *testing.T) {
	b, _ := start(t)
	// This text is longer than other cells of a table may be.
	b.open("/broker/settings?name=1&filter=log.remote.copy.lag")
	b.see("table", config.Lookup(config.ScopeBroker, "log.remote.copy.lag.bytes").Meaning())
	b.open("/broker/settings?name=1&filter=num.io.threads")
	b.see("table", "how many threads work on requests. gregor ignores it")
	b.open("/broker/settings?name=1&key=web.console")
	b.see("main", config.Lookup(config.ScopeBroker, "web.console").Meaning()+" Type: string, one of: off, login, open, insecure.")
}
