package config

import (
	"strings"
	"testing"
)

func TestCostlyPatternOfClientMetricsIsRefused(t *testing.T) {
	if err := ValidateClientMetrics(map[string]string{"match": "client_id=app-.*"}); err != nil {
		t.Errorf("a usual pattern is refused: %v", err)
	}
	err := ValidateClientMetrics(map[string]string{"match": "client_id=" + strings.Repeat("(.*a?){900}", 8)})
	if err == nil || !strings.Contains(err.Error(), "the limit is 5000") {
		t.Errorf("got %v, want an error that names the limit", err)
	}
}
