package doctor

import (
	"strings"
	"testing"
)

func TestAdviceForAFullDiskKnowsTieredTopics(t *testing.T) {
	var b broker
	if advice := spaceAdvice(&b); strings.Contains(advice, "local.retention") {
		t.Errorf("without tiered topics the advice is %q", advice)
	}
	b.Samples[0].tieredBytes = map[TopicPartition]int64{at("t", 0): 1}
	if advice := spaceAdvice(&b); !strings.Contains(advice, "local.retention") {
		t.Errorf("with a tiered topic the advice is %q", advice)
	}
}
