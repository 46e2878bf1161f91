package when

import (
	"strings"
	"testing"
	"time"
)

func TestDatetimesAreReadCorrectlyOrRefused(t *testing.T) {
	const y2020 = 1577836800000
	now := time.UnixMilli(y2020).Add(7*day + time.Hour)
	for text, want := range map[string]int64{
		"2020-01-01T00:00:00.000":        y2020,
		"2020-01-01T00:00:00.000Z":       y2020,
		" 2020-01-01T00:00:00.000Z ":     y2020,
		"2020-1-1T0:0:0.000Z":            y2020,
		"2020-01-01T00:00:00.000+01":     y2020 - 3600_000,
		"2020-01-01T00:00:00.000+01:30":  y2020 - 5400_000,
		"2020-01-01T00:00:00.000+0130":   y2020 - 5400_000, // Kafka misreads this as +01:00
		"2020-01-01T00:00:00.000-0530":   y2020 + 19800_000,
		"2020-01-01T00:00:00":            y2020, // Kafka refuses it
		"2020-01-01T00:00":               y2020,
		"2020-01-01T00:00:00.123456789Z": y2020 + 123, // as date -Ins prints it
		"1970-01-01T00:00:00.000Z":       0,
		"2020-01-01":                     y2020,
		"2020-01-01 00:00:00.5 UTC":      y2020 + 500,
		"2020-01-01 01:00:00 +0100":      y2020,
		"1577836800000":                  y2020,
		"7d1h":                           y2020,
		"-169h":                          y2020,
		"1 week 60 minutes ago":          y2020,
		"P7DT1H":                         y2020,
		"yesterday":                      y2020 + 6*86400_000,
	} {
		if at, err := Parse(text, now); err != nil || at.UnixMilli() != want {
			t.Errorf("%q: %d, %v, want %d", text, at.UnixMilli(), err, want)
		}
	}
	for text, want := range map[string]string{
		"1577836800":                    "12 or 13 digits",
		"20200101":                      "12 or 13 digits",
		"-1":                            "12 or 13 digits",
		"01/02/2020":                    "is not a time",
		"1M":                            "is not a time",
		"+1h":                           "is not a time",
		"":                              "is not a time",
		"2020-01-01T00:00:00.000Zfoo":   "is not a time",
		"99999d":                        "before 1970",
		"9999999999999999999d":          "before 1970",
		"20-01-01T00:00:00.000Z":        "four digits",
		"2020-02-30T00:00:00.000Z":      "does not exist",
		"2020-01-01T24:00:00.000Z":      "does not exist",
		"2020-13-01T00:00:00.000Z":      "does not exist",
		"2020-01-01T00:00:00.000+25:00": "zone",
		"1969-12-31T23:59:59.999Z":      "before 1970", // -1 ms, which ListOffsets reads as "latest"
		"1970-01-01T00:00:00.000+01:00": "before 1970",
	} {
		if at, err := Parse(text, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v, want %s", text, at, err, want)
		}
	}
}

func TestDurationsAreParsedInJavasAndGosFormat(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"PT1H": time.Hour, "pt1h": time.Hour, "1.5h": 90 * time.Minute, "0": 0,
		"P1DT2H3M4.5S": 26*time.Hour + 3*time.Minute + 4500*time.Millisecond,
		"PT-1H":        -time.Hour, "-PT1H": -time.Hour, "-PT-1H": time.Hour, "+P1D": 24 * time.Hour, "PT0S": 0,
		"PT1,5S": 1500 * time.Millisecond,
		"PT1.S":  time.Second, "PT-0.5S": -500 * time.Millisecond, "P106751D": 106751 * 24 * time.Hour,
	} {
		if d, err := ParseDuration(text); err != nil || d != want {
			t.Errorf("%q: %v, %v, want %v", text, d, err, want)
		}
	}
	for text, want := range map[string]string{
		"": "is not a valid duration", "P": "is not a valid duration", "PT": "is not a valid duration",
		"P1DT": "is not a valid duration", "P1W": "is not a valid duration", "P1Y": "is not a valid duration",
		"PT.5S": "is not a valid duration", "PT1.5H": "is not a valid duration", "PT1M1H": "is not a valid duration",
		"PT1.1234567890S": "is not a valid duration", "1h-5m": "is not a valid duration",
		"P999999D": "before 1970", "PT99999999999999999999999S": "before 1970", "P-999999D": "longer than 292 years",
	} {
		if d, err := ParseDuration(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v, want %s", text, d, err, want)
		}
	}
}
