package transport

import (
	"slices"
	"testing"
)

func TestConnectStringIsSplitIntoHostsAndChroot(t *testing.T) {
	for _, c := range []struct {
		connect string
		hosts   []string
		chroot  string
	}{
		{"localhost:2181", []string{"localhost:2181"}, ""},
		{"a,b:1, c:2/kafka/one/", []string{"a:2181", "b:1", "c:2"}, "/kafka/one"},
		{"[::1]:2182,::2/x", []string{"[::1]:2182", "[::2]:2181"}, "/x"},
		{"a:1/", []string{"a:1"}, ""},
		{"", nil, ""}, {"/x", nil, ""}, {"a:1//x", nil, ""}, {"a:1/./x", nil, ""}, {"a:1/x/..", nil, ""}, {"a:1/x\x00", nil, ""},
		{"a:1/x\ty", nil, ""},
	} {
		hosts, chroot, err := ParseConnect(c.connect)
		if !slices.Equal(hosts, c.hosts) || c.hosts != nil && chroot != c.chroot || (err == nil) != (c.hosts != nil) {
			t.Errorf("%q: %q, %q, %v", c.connect, hosts, chroot, err)
		}
	}
}
