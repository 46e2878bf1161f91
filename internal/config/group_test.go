package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyBuiltInAssignorsAreUsed(t *testing.T) {
	const key = "group.consumer.assignors"
	v := parse(t, map[string]string{key: "com.example.Mine,org.apache.kafka.coordinator.group.assignor.RangeAssignor,uniform"})
	if got := fmt.Sprint(v.Assignors(key), groupWarnings(v)); !strings.HasPrefix(got, "[range uniform] ") ||
		!strings.Contains(got, "com.example.Mine") {
		t.Error(got)
	}
}

func TestTheResetDurationIsParsed(t *testing.T) {
	for text, want := range map[string]string{
		"latest": "0s", "earliest": "0s", "by_duration:P1DT2H3M4.5S": "26h3m4.5s",
		"by_duration:PT5M": "5m0s", "by_duration:P999999D": "1752000h0m0s",
	} {
		v, err := Group(parse(t, nil), map[string]string{"share.auto.offset.reset": text})
		if err != nil || v.ResetDuration().String() != want {
			t.Errorf("%s: %v, %v", text, v.ResetDuration(), err)
		}
	}
}
