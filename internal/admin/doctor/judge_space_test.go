package doctor

import (
	"strings"
	"testing"

	"gregor/internal/protocol/ident"
)

func TestAdviceForAFullDiskKnowsTieredTopics(t *testing.T) {
	var b broker
	if advice := spaceAdvice(&b); strings.Contains(advice, "local.retention") {
		t.Errorf("without tiered topics the advice is %q", advice)
	}
	b.Samples[0].tieredBytes = map[ident.TopicPartition]int64{at("t", 0): 1}
	if advice := spaceAdvice(&b); !strings.Contains(advice, "local.retention") {
		t.Errorf("with a tiered topic the advice is %q", advice)
	}
}
