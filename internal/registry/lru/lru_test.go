package lru

import "testing"

func TestTheLeastRecentlyUsedEntriesMakeRoom(t *testing.T) {
	c := New[string, int](3 * (1000 + overheadBytes))
	for _, key := range []string{"a", "b", "c", "c"} {
		c.Add(key, 1, 1000)
	}
	c.Get("a")
	c.Add("d", 1, 2000)
	for key, want := range map[string]bool{"a": true, "b": false, "c": false, "d": true} {
		if _, got := c.Get(key); got != want {
			t.Errorf("has %s: got %t, want %t", key, got, want)
		}
	}
}
