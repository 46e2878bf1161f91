package topics

import "testing"

func TestRulesSelectTopicsAndPartitions(t *testing.T) {
	for _, test := range []struct {
		rule      string
		topic     string
		partition int32
		want      bool
	}{
		{"orders", "orders", 5, true}, {"orders", "orders2", 0, false}, {"ord.*:1", "orders", 1, true}, {"ord.*:1", "orders", 2, false},
		{"a:0-3", "a", 2, true}, {"a:0-3", "a", 3, false}, {"a:5-", "a", 5, true},
		{"a:5-", "a", 4, false}, {"a:-3", "a", 2, true}, {"a:-3", "a", 3, false},
		{":0", "anything", 0, true}, {":0", "anything", 1, false}, {"a:", "a", 9, true},
	} {
		r, err := parsePartitionRule(test.rule)
		if err != nil {
			t.Errorf("%s: %v", test.rule, err)
		} else if r.match(test.topic, test.partition) != test.want {
			t.Errorf("%s matches %s-%d: want %v", test.rule, test.topic, test.partition, test.want)
		}
	}
	for _, bad := range []string{"a:b", "a:1:2", "a:1-2-3", "a:99999999999"} {
		if _, err := parsePartitionRule(bad); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}
