package freeport

import (
	"fmt"
	"net"
	"testing"
)

// Next must never return the same port twice. If it did not reserve its ports, Linux would repeat
// one after about a hundred calls.
func TestNextRepeatsNoPort(t *testing.T) {
	seen := map[int]bool{}
	for range 400 {
		port, err := Next()
		if err != nil || seen[port] {
			t.Fatalf("port %d after %d others: %v", port, len(seen), err)
		}
		seen[port] = true
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
}
