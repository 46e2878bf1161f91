package words

import "testing"

func TestNumbersAndListsReadAsEnglish(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{Count(0, "topic"), "0 topics"},
		{Count(1, "topic"), "1 topic"},
		{Size(1023), "1023 B"},
		{Size(1536), "1.5 KiB"},
		{Size(int64(1) << 62), "4.0 EiB"},
		{Some([]string{}, 2), ""},
		{Some([]string{"a", "b"}, 2), "a, b"},
		{Some([]string{"a", "b", "c"}, 2), "a, b and 1 more"},
		{Named("broker", []int32{1}), "broker 1"},
		{Named("broker", []int32{1, 2}), "brokers 1, 2"},
		{SomeNamed("node", []int32{1, 2, 3}, 1), "nodes 1 and 2 more"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
