//go:build !linux

package faults

import (
	"os"
	"testing"
)

func TestFaultsNeedLinux(t *testing.T) {
	if os.Getenv("GREGOR_FAULTS") == "" {
		t.Skip("run make faults")
	}
	t.Fatal("the fault tests need the network namespaces of Linux")
}
