package pages

import (
	"net/url"
	"strings"
	"testing"

	"gregor/internal/config"
)

func TestASettingTakesADurationInItsUnitAndRefusesOtherText(t *testing.T) {
	for typed, want := range map[string]string{
		"retention.ms=30d": "2592000000", "retention.ms=PT1H": "3600000", "retention.ms=-1": "-1", "retention.ms=1000": "1000",
		"log.retention.hours=7d": "168", "offsets.retention.minutes=2h": "120", "cleanup.policy=compact": "compact", "unknown.ms=1d": "1d",
		"retention.ms=abc": "", "retention.ms=": "", "retention.ms=-2": "", "retention.ms=1M": "", "log.retention.ms=-1d": "",
		"log.retention.hours=90m": "", "retention.bytes=1m": "", "cleanup.policy=forever": "",
	} {
		name, text, _ := strings.Cut(typed, "=")
		scope := config.ScopeTopic
		if config.Lookup(scope, name) == nil {
			scope = config.ScopeBroker
		}
		got, err := typedValue(scope, name, text)
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%s gives %q and the error %v, want %q", typed, got, err, want)
		}
	}
}

func TestATypedPositionCountsOverTheListBesideIt(t *testing.T) {
	for query, want := range map[string]string{
		"from=newest": "newest", "from=newest&at=+": "newest", "from=newest&at=15m": "time", "from=oldest&at=2026-01-31": "time",
		"from=newest&at=42": "offset", "from=newest&at=0": "offset", "at=1799064088991": "time", "from=offset&at=15m": "time",
		"from=offset&at=1799064088991": "offset", "from=time&at=42": "time",
	} {
		values, err := url.ParseQuery(query)
		if got := (&Request{Query: values}).chosen("from"); got != want || err != nil {
			t.Errorf("%s chooses %q (%v), want %q", query, got, err, want)
		}
	}
}
